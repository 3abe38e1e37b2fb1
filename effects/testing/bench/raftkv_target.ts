// RaftKV as a benchmark target, through its Redis port.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { Problem } from "../../runtime/problem.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import type { LoadClient, Target } from "./cluster_load.ts";

export function raftKvTarget(cluster: ProcessCluster, leader: NodeId): Target {
  const ids = [leader, ...cluster.ids.filter((id) => id !== leader)];
  const pids = ids.flatMap((id) => O.toUndefined(cluster.process(id))?.pid ?? []);
  return { addresses: ids.map((id) => cluster.locationOf(id).resp), pids, connect };
}

/** A minimal client without timers or reply parsing, because it competes with the servers for CPU. */
async function connect(address: string): Promise<LoadClient> {
  const [hostname, port] = address.split(":");
  const connection = await Deno.connect({ hostname, port: Number(port) });
  connection.setNoDelay(true);
  const [buffer, encoder] = [new Uint8Array(64 * 1024), new TextEncoder()];
  return {
    async request(key, value) {
      const words = value === null ? ["GET", key] : ["SET", key, value];
      const request = encoder.encode(
        `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`,
      );
      for (let at = 0; at < request.length;) at += await connection.write(request.subarray(at));
      for (let length = 0; !isCompleteReply(buffer, length);) {
        const read = await connection.read(buffer.subarray(length));
        if (read === null) throw new Problem(`The server at ${address} closed the connection.`);
        length += read;
      }
      return buffer[0] !== 0x2d;
    },
    close: () => connection.close(),
  };
}

/** Whether the first `length` bytes hold a complete RESP reply: a single line or a bulk string. */
function isCompleteReply(bytes: Uint8Array, length: number): boolean {
  const end = bytes.indexOf(0x0a);
  if (end < 0 || end >= length) return false;
  if (bytes[0] !== 0x24 || bytes[1] === 0x2d) return true;
  const size = Number(new TextDecoder().decode(bytes.subarray(1, end - 1)));
  return length >= end + 1 + size + 2;
}
