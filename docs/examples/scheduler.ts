/**
 * A scheduler on three processes: the leader runs periodic jobs.
 *
 *     deno run -A scheduler.ts 1
 *     curl -d '{"type":"schedule","name":"report","everyMs":60000}' http://127.0.0.1:8001/propose
 *
 * Start the processes 1, 2 and 3 in separate terminals before you send requests.
 *
 * No run starts twice, because its start is committed first. If the leader crashes during a run, that run stays in the
 * `begun` list for inspection, and the next leader continues with the others.
 */
import { text } from "node:stream/consumers";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { clientHandler, fileStorage, jsonCodec, startNode, type StateMachine, tcpTransport } from "@raftfold/raftfold";

const Pause = t.refinement(t.number, (ms) => ms >= 100, "at least 100 ms");
const Run = t.type({ name: t.string, at: t.number });
const Command = t.union([
  t.type({ type: t.literal("schedule"), name: t.string, everyMs: Pause }),
  t.type({ type: t.literal("begin") }),
  t.type({ type: t.literal("end"), run: Run }),
]);
const Runs = t.type({ waiting: t.array(Run), begun: t.array(Run) });
type Run = t.TypeOf<typeof Run>;
type Command = t.TypeOf<typeof Command>;
type Runs = t.TypeOf<typeof Runs>;

export const codec = {
  command: jsonCodec(Command),
  reply: jsonCodec(t.union([Run, t.null])), // the run that begins, if one was waiting
  query: jsonCodec(t.null),
  answer: jsonCodec(Runs),
};

export function scheduler(): StateMachine<Command, Run | null, null, Runs> {
  let jobs: { name: string; everyMs: number; next: number }[] = [];
  let runs: Runs = { waiting: [], begun: [] };

  const apply = (command: Command, time: number): Run | null => {
    if (command.type === "schedule") {
      const { everyMs, name } = command;
      jobs = [...jobs.filter((job) => job.name !== name), { name, everyMs, next: time + everyMs }];
      return null;
    }
    if (command.type === "end") {
      runs.begun = runs.begun.filter(({ at, name }) => at !== command.run.at || name !== command.run.name);
      return null;
    }
    const run = runs.waiting.shift() ?? null;
    if (run !== null) runs.begun.push(run);
    return run;
  };

  return {
    codec,
    apply({ commands, time = 0 }) {
      for (const job of jobs) {
        for (; job.next <= time; job.next += job.everyMs) runs.waiting.push({ name: job.name, at: job.next });
      }
      return commands.map((command) => apply(command, time));
    },
    due: () => jobs.length === 0 ? null : Math.min(...jobs.map(({ next }) => next)), // `apply` runs at this time
    query: () => structuredClone(runs), // a copy, because `apply` mutates `runs`
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify({ jobs, runs }));
    },
    async restore(chunks) {
      ({ jobs, runs } = JSON.parse(await text(chunks)));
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
    stateMachine: scheduler(),
    clients: () => ({ http: `127.0.0.1:${8000 + id}` }), // where clients find this node if it leads
  });
  node.stopped.then((reason) => Deno.exit(reason.type === "Closed" ? 0 : 1)); // the node has logged why
  Deno.addSignalListener("SIGINT", () => node.close());
  Deno.serve({ hostname: "127.0.0.1", port: 8000 + id }, clientHandler(node, { codec }));

  const work = async (signal: AbortSignal): Promise<void> => {
    const session = await node.openSession(); // retries each command and applies it once
    while (E.isRight(session) && !signal.aborted) {
      const seen = await node.read(null, { consistency: "stale" }); // a local read
      const isWaiting = E.isRight(seen) && seen.right.waiting.length > 0;
      const run = isWaiting ? await session.right.propose({ type: "begin" }) : E.right(null);
      if (E.isRight(run) && run.right !== null) {
        console.log(`${run.right.name} of ${new Date(run.right.at).toISOString()}`); // the work
        await session.right.propose({ type: "end", run: run.right }, { timeoutMs: 60_000 });
      } else await new Promise((resolve) => setTimeout(resolve, 50));
    }
  };
  while (E.isRight(await node.whileLeader(work))); // until the node stops
}
