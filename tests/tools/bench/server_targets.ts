// The servers that the benchmark measures: RaftKV through its Redis port, and etcd with its default settings through gRPC.
import http2 from "node:http2";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { Problem } from "../../../effects/base/problem.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { reserveAddresses } from "../processes/ports.ts";
import { poll } from "../trials/poll.ts";
import type { LoadClient, Target } from "./cluster_load.ts";

export function raftKvTarget(cluster: ProcessCluster, leader: NodeId): Target {
  const ids = [leader, ...cluster.ids.filter((id) => id !== leader)];
  const pids = ids.flatMap((id) => O.toUndefined(cluster.process(id))?.pid ?? []);
  return { addresses: ids.map((id) => cluster.locationOf(id).resp), pids, connect: respClient };
}

/** A minimal client without timers or reply parsing, because it competes with the servers for CPU. */
async function respClient(address: string): Promise<LoadClient> {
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

/** Starts etcd processes with their data in `folder`, runs `work`, and kills them. */
export async function withEtcd<A>(
  { binary, folder, nodes }: { readonly binary: string; readonly folder: string; readonly nodes: number },
  work: (target: Target) => Promise<A>,
): Promise<A> {
  const ports = reserveAddresses(2 * nodes);
  const urls = ports.addresses.map((address) => `http://${address}`);
  const [peers, clients] = [urls.slice(0, nodes), urls.slice(nodes)];
  const processes = peers.map((peer, i) =>
    new NodeProcess({
      command: [
        ...[
          binary,
          `--name=${i}`,
          `--data-dir=${folder}/${i}`,
          `--initial-cluster=${peers.map((url, n) => `${n}=${url}`)}`,
        ],
        ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
        ...[`--listen-client-urls=${clients[i]}`, `--advertise-client-urls=${clients[i]}`],
      ],
      log: `${folder}/${i}.log`,
    })
  );
  // Like etcd's own client, all requests to a node share one connection.
  const sessions = new Map<string, http2.ClientHttp2Session>();
  try {
    const leader = await poll(systemClock, { everyMs: 200, timeoutMs: 30_000 }, async () => {
      const pages = await Promise.all(clients.map(fetchMetrics));
      if (!pages.every((page) => page.includes("\netcd_server_has_leader 1"))) return O.none;
      return O.fromNullable(clients.find((_, i) => pages[i].includes("\netcd_server_is_leader 1")));
    });
    if (O.isNone(leader)) {
      throw new Problem(`${binary} elected no leader within 30 s. Check that it is etcd 3.4 or later.`);
    }
    return await work({
      addresses: [leader.value, ...clients.filter((url) => url !== leader.value)],
      pids: processes.map(({ pid }) => pid),
      connect(url) {
        // A session's error also fails its requests, which count it.
        const session = sessions.get(url) ?? http2.connect(url).on("error", () => {});
        sessions.set(url, session);
        return grpcClient(session);
      },
    });
  } finally {
    for (const session of sessions.values()) session.destroy();
    await Promise.all(processes.map((process) => process.kill()));
    ports.release();
  }
}

function fetchMetrics(url: string): Promise<string> {
  return fetch(`${url}/metrics`, { signal: AbortSignal.timeout(1_000) }).then((response) => response.text()).catch(() =>
    ""
  );
}

function grpcClient(session: http2.ClientHttp2Session): LoadClient {
  return {
    request: (key, value) =>
      new Promise((resolve) => {
        const path = `/etcdserverpb.KV/${value === null ? "Range" : "Put"}`;
        session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" })
          .on("trailers", (trailers) => resolve(trailers["grpc-status"] === "0"))
          .on("error", () => resolve(false))
          .on("close", () => resolve(false))
          .resume()
          .end(grpcMessage(value === null ? [key] : [key, value]));
      }),
    close() {},
  };
}

/** Frames a protobuf message whose fields 1, 2, … are ASCII strings. Both requests have the key first, then the value. */
function grpcMessage(fields: readonly string[]): Uint8Array {
  const bytes = new Uint8Array(fields.reduce((sum, { length }) => sum + 6 + length, 5));
  let at = 5;
  for (const [i, field] of fields.entries()) {
    bytes[at++] = (i + 1) << 3 | 2;
    let length = field.length;
    for (; length > 0x7f; length >>= 7) bytes[at++] = length & 0x7f | 0x80;
    bytes[at++] = length;
    at += new TextEncoder().encodeInto(field, bytes.subarray(at)).written;
  }
  new DataView(bytes.buffer).setUint32(1, at - 5);
  return bytes.subarray(0, at);
}
