// One node of a scripted machine with default options, as a process. `processes.ts` starts it, and sends it requests.
import { createServer } from "node:http";
import process from "node:process";
import { json } from "node:stream/consumers";
import { setInterval } from "node:timers";
import { type ArchiveOptions, fileStorage, startNode, tcpTransport } from "../../../effects/mod.ts";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { scripted, type Statement } from "./scripted.ts";

export interface MemberOptions {
  readonly id: number;
  readonly directory: string;
  readonly founders: Readonly<Record<number, string>>;
  readonly addresses: { readonly peer: string; readonly http: string; readonly monitor: string };
  readonly migrations: readonly string[];
  readonly archive?: ArchiveOptions;
  readonly integrityCheckMs?: number;
}

export type Request =
  | { readonly type: "propose"; readonly command: readonly Statement[]; readonly key?: string }
  | { readonly type: "report"; readonly text: string }
  | { readonly type: "add"; readonly id: number; readonly address: string }
  | { readonly type: "remove"; readonly id: number }
  | { readonly type: "compact" | "digest" | "erase" | "pad" | "status" | "version" };

const LONG = { timeoutMs: 1_000_000 };

const { addresses, archive, directory, founders, id, integrityCheckMs, migrations }: MemberOptions = JSON.parse(
  process.argv[2],
);
const database = sqliteMachineOf(scripted(...migrations), `${directory}/sqlite`);
const node = await startNode({
  id,
  cluster: founders,
  join: !(id in founders),
  storage: fileStorage(`${directory}/raft`),
  transport: tcpTransport({ listen: addresses.peer }),
  monitor: { listen: addresses.monitor },
  ...archive && { archive }, // `bulk_cost.ts` also runs this program on releases without the option.
  stateMachine: database,
  integrityCheckMs,
});

/** The worst values since the last request for the status. */
let worst = { blockMs: 0, mib: 0 };
let sampledAt = performance.now();
setInterval(() => {
  const now = performance.now();
  const mib = process.memoryUsage.rss() / 2 ** 20;
  worst = { blockMs: Math.round(Math.max(worst.blockMs, now - sampledAt)), mib: Math.round(Math.max(worst.mib, mib)) };
  sampledAt = now;
}, 20);

async function answer(request: Request): Promise<unknown> {
  switch (request.type) {
    case "propose":
      return await node.propose(request.command, { idempotencyKey: request.key });
    case "report":
      return await database.report(node, request.text);
    case "add":
      return await node.changeMembers({ add: new Map([[request.id, request.address]]) }, LONG);
    case "remove":
      return await node.changeMembers({ remove: [request.id] }, LONG);
    case "pad":
      for (let i = 0; i < 12; i++) await Promise.all(Array.from({ length: 1_000 }, () => node.propose([], LONG)));
      return null;
    case "compact":
      return await node.barrier(LONG).then(() => node.compact());
    case "erase":
      return await node.erase();
    case "version":
      return node.status().machine?.version;
    case "digest":
      return (await node.barrier(LONG))._tag === "Right" ? await database.digest?.() : null;
    case "status": {
      const { applied, role, term } = node.status();
      const status = { applied, role, term, ...worst };
      worst = { blockMs: 0, mib: 0 };
      return status;
    }
  }
}

const [host, port] = addresses.http.split(":");
createServer(async (request, response) => {
  const result = await json(request).then((body) => answer(body as Request)).catch((error) => `${error}`);
  response.end(JSON.stringify(result));
}).listen(Number(port), host);
process.on("SIGTERM", () => node.close());
process.exit((await node.stopped).type === "Closed" ? 0 : 1);
