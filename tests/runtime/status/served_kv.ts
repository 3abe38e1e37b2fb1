/** Three RaftKV nodes on simulated time, each with a real HTTP server that requires a token. */
import * as O from "fp-ts/lib/Option.js";
import { type HttpServer, httpServer } from "../../../effects/kv/http/mod.ts";
import { kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
import type { MemoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { startMember } from "../../../effects/embedded/replicate/member.ts";
import type { ClusterStatus } from "../../../effects/runtime/status/cluster_status.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { right } from "../../support/either.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

export const TOKEN = "secret";

/** Node 1 is the leader. A node that has one of `disks`, by position, stores its data there. */
export async function servedKv(disks: readonly MemoryDisk[] = []) {
  const world = simulatedWorld(3);
  const { clock, ids, options, run } = world;
  const servers: HttpServer[] = [];
  const storageOf = (id: number) =>
    id > disks.length ? options(id).storage : fileStorage("data", { disk: disks[id - 1], clock, segmentBytes: 2_048 });
  const nodes = await run(
    Promise.all(ids.map((id) =>
      startMember(
        "store",
        { ...options(id), storage: storageOf(id), clients: () => ({ http: servers[id - 1]?.address ?? "" }) },
        kvStateMachine(memoryStore()),
      )
    )),
  );
  for (const node of nodes) {
    servers.push(right(httpServer({ listen: "127.0.0.1:0", node, clock, dataDir: ".", token: () => O.some(TOKEN) })));
  }
  await clock.advance(5_000);
  right(await run(nodes[0].transferLeadership(1)));
  await clock.advance(12_000);
  const url = (id: number): string => `http://${servers[id - 1].address}`;
  const headers = { authorization: `Bearer ${TOKEN}` };
  return {
    ...world,
    nodes,
    servers,
    url,
    headers,
    overview: async (id: number): Promise<ClusterStatus> => (await fetch(`${url(id)}/cluster`, { headers })).json(),
    /** Sends a request and advances simulated time until it is answered. */
    async statusCode(id: number, path: string, init?: RequestInit): Promise<number> {
      let code = 0;
      const done = fetch(url(id) + path, init).then(async (
        response,
      ) => (await response.text(), code = response.status));
      while (code === 0) {
        await Promise.race([done, new Promise((resolve) => setImmediate(resolve))]);
        await clock.advance(1);
      }
      return code;
    },
    async stop(id: number): Promise<void> {
      await servers[id - 1].close();
      await run(nodes[id - 1].close({ transferLeadership: false }));
      await clock.advance(10_000);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all(servers.map((server) => server.close()));
    },
  };
}
