/**
 * A job queue on three processes, each with a node, a worker and an HTTP port for producers:
 *
 *     deno run -A job_queue.ts 1
 *     curl -d '{"type":"add","task":"cat.png"}' http://127.0.0.1:8001/propose
 *
 * Start the processes 1, 2 and 3 in separate terminals before you send requests.
 *
 * A worker leases a task for five seconds. When the lease expires, another worker gets the task and the first worker's
 * result is rejected. A crash therefore loses no task, and each task counts as finished once.
 */
import { text } from "node:stream/consumers";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { clientHandler, fileStorage, jsonCodec, startNode, type StateMachine, tcpTransport } from "@raftfold/raftfold";

const LEASE_MS = 5_000;

const Command = t.union([
  t.type({ type: t.literal("add"), task: t.string }),
  t.type({ type: t.literal("take") }),
  t.type({ type: t.literal("finish"), lease: t.number }),
]);
const Job = t.type({ task: t.string, lease: t.number, until: t.number });
const Counts = t.type({ waiting: t.number, taken: t.number, finished: t.number });

type Command = t.TypeOf<typeof Command>;
type Job = t.TypeOf<typeof Job>;
type Counts = t.TypeOf<typeof Counts>;

export const codec = {
  command: jsonCodec(Command),
  reply: jsonCodec(t.union([Job, t.null])), // the job that was taken or finished, if there is one
  query: jsonCodec(t.null),
  answer: jsonCodec(Counts),
};

export function jobQueue(): StateMachine<Command, Job | null, null, Counts> {
  let state = { waiting: [] as string[], taken: [] as Job[], leases: 0, finished: 0 };

  const apply = (command: Command, time: number): Job | null => {
    if (command.type === "add") {
      state.waiting.push(command.task);
      return null;
    }
    if (command.type === "take") {
      const task = state.waiting.shift();
      if (task === undefined) return null;
      const job = { task, lease: ++state.leases, until: time + LEASE_MS };
      state.taken.push(job);
      return job;
    }
    const at = state.taken.findIndex(({ lease }) => lease === command.lease);
    if (at < 0) return null; // expired lease, or a retry
    state.finished++;
    return state.taken.splice(at, 1)[0];
  };

  return {
    codec,
    apply({ commands, time = 0 }) {
      while (state.taken.length > 0 && state.taken[0].until <= time) state.waiting.push(state.taken.shift()!.task);
      return commands.map((command) => apply(command, time));
    },
    due: () => state.taken[0]?.until ?? null, // `apply` runs at this time even without writes
    query: () => ({ waiting: state.waiting.length, taken: state.taken.length, finished: state.finished }),
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify(state));
    },
    async restore(chunks) {
      state = JSON.parse(await text(chunks));
    },
  };
}

if (import.meta.main) {
  const id = Number(Deno.args[0]);
  const node = await startNode({
    id,
    cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
    storage: fileStorage(`data/${id}`),
    transport: tcpTransport({ listen: `127.0.0.1:${7000 + id}` }),
    stateMachine: jobQueue(),
    clients: () => ({ http: `127.0.0.1:${8000 + id}` }), // where clients find this node if it leads
  });
  node.stopped.then((reason) => Deno.exit(reason.type === "Closed" ? 0 : 1)); // the node has logged why
  Deno.addSignalListener("SIGINT", () => node.close());
  Deno.serve({ hostname: "127.0.0.1", port: 8000 + id }, clientHandler(node, { codec }));

  while (true) {
    const seen = await node.read(null, { consistency: "stale" }); // a local read
    const taken = E.isRight(seen) && seen.right.waiting > 0 ? await node.propose({ type: "take" }) : E.right(null);
    if (E.isRight(taken) && taken.right !== null) {
      const { lease, task } = taken.right;
      console.log(`Lease ${lease}: ${task}`); // the work
      while (E.isLeft(await node.propose({ type: "finish", lease }))); // retry until the outcome is known
    } else await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
