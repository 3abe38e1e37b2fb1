// Runs a new state machine along one path of `apply_graph.ts`: a sequence of applied batches and snapshot restores.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, Entry } from "../../../core/entry.ts";
import { SimulatedClock } from "../../base/clock/simulated_clock.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import { seededRandom } from "../../base/random/random.ts";
import { position } from "../../checks/entries.ts";
import type { App, MachineContext } from "../sim/app.ts";

/** An edge of the graph. */
export type Edge =
  /** Apply a batch of entries. */
  | { readonly type: "batch"; readonly entries: readonly Entry[] }
  /** Take a snapshot and restore a new state machine from it. */
  | { readonly type: "restored" };

export interface ObservedReply {
  /** The index and the term of the command. */
  readonly place: string;
  readonly reply: Bytes;
  /** The edges up to and including the command's batch. */
  readonly path: readonly Edge[];
}

export async function repliesAlong<Command, Reply, Query, Answer>(
  app: App<Command, Reply, Query, Answer>,
  path: readonly Edge[],
): Promise<readonly ObservedReply[]> {
  const machineContext: MachineContext = { clock: new SimulatedClock(), random: seededRandom(1) };
  const replies: ObservedReply[] = [];
  let machine = app.machine(machineContext);
  let index = 0;
  for (const [i, step] of path.entries()) {
    if (step.type === "restored") {
      const chunks = await copyChunks(machine.snapshot());
      machine = app.machine(machineContext);
      await machine.restore(chunks, { index, records: [] });
      continue;
    }
    index = step.entries[step.entries.length - 1].index;
    const prefix = path.slice(0, i + 1);
    for (const [place, reply] of await applyEntries(machine, step.entries)) {
      replies.push({ place, reply, path: prefix });
    }
  }
  return replies;
}

/** Applies the commands among `entries`. As on a node, they form several batches if the state machine ends one early. */
async function applyEntries<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
  entries: readonly Entry[],
): Promise<readonly (readonly [place: string, reply: Bytes])[]> {
  const commandEntries = entries.filter(({ type, data }) => type === "normal" && data.length > 0);
  const commands = commandEntries.map(({ data }): Command => {
    const command = machine.codec.command.decode(data);
    if (E.isLeft(command)) throw new Error(`The command codec cannot decode its own output: ${command.left}`);
    return command.right;
  });
  const replies: Reply[] = [];
  let start = 0;
  for (const [i, command] of commands.entries()) {
    const endsBatch = machine.endsBatch?.(command);
    if (!endsBatch && i < commands.length - 1) continue;
    const { index } = endsBatch ? commandEntries[i] : entries[entries.length - 1];
    replies.push(...await machine.apply({ commands: commands.slice(start, i + 1), index, records: () => [] }));
    start = i + 1;
  }
  return commandEntries.map((entry, i) => [position(entry), new Uint8Array(machine.codec.reply.encode(replies[i]))]);
}

/** A state machine may write each chunk into the same memory. */
async function copyChunks(chunks: AsyncIterable<Bytes>): Promise<AsyncIterable<Bytes>> {
  const all: Bytes[] = [];
  for await (const chunk of chunks) all.push(chunk.slice());
  return (async function* () {
    yield* all;
  })();
}
