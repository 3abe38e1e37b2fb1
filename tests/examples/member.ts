/**
 * A counter node for Deno, Node or Bun, configured by a JSON argument. It proposes each number on stdin and prints the
 * sum.
 *
 * @module
 */
import process from "node:process";
import { createInterface } from "node:readline";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import {
  fileStorage,
  jsonCodec,
  type NodeId,
  startNode,
  type StateMachine,
  tcpTransport,
  type TlsFiles,
} from "../../mod.ts";

export interface MemberOptions {
  readonly id: NodeId;
  readonly cluster: Readonly<Record<NodeId, string>>;
  /** The data directory. */
  readonly folder: string;
  readonly tls?: TlsFiles;
}

const { id, cluster, folder, tls }: MemberOptions = JSON.parse(process.argv[2]);
const node = await startNode({
  id,
  cluster,
  storage: fileStorage(folder),
  transport: tcpTransport({ listen: cluster[id], tls }),
  stateMachine: sum(),
  electionMs: 300,
  heartbeatMs: 30,
  compaction: { entries: 1, keep: 0 }, // forces a restarted node to catch up by snapshot
});

let requests = 0;
for await (const line of createInterface({ input: process.stdin })) {
  const idempotencyKey = `${id} ${process.pid} ${requests++}`;
  let reply = await node.propose(Number(line), { idempotencyKey });
  while (E.isLeft(reply)) reply = await node.propose(Number(line), { idempotencyKey });
  console.log(reply.right);
}
await node.close();
process.exit(0);

function sum(): StateMachine<number, number> {
  let value = 0;
  return {
    codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
    apply: ({ commands }) => commands.map((by) => value += by),
    query: () => value,
    async *snapshot() {
      yield new TextEncoder().encode(`${value}`);
    },
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
      value = Number(text);
    },
  };
}
