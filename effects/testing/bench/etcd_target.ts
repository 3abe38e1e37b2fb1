// etcd with its default settings as a benchmark target, through its gRPC API.
import * as O from "fp-ts/lib/Option.js";
import http2 from "node:http2";
import { systemClock } from "../../runtime/clock/clock.ts";
import { Problem } from "../../runtime/problem.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { reserveAddresses } from "../processes/ports.ts";
import { poll } from "../trials/poll.ts";
import type { LoadClient, Target } from "./cluster_load.ts";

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
