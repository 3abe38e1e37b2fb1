// Checks that a state machine's replies do not depend on batch boundaries, snapshots or restarts.
//
// A log's last entry determines its contents (Log Matching, §5.3). An exploration therefore yields a graph whose
// vertices are log positions and whose edges are applied batches and snapshot restores. Every explored state machine
// followed one path through this graph, so it is enough to compare the replies along all paths.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, Entry } from "../../../core/entry.ts";
import { SimulatedClock } from "../../base/clock/simulated_clock.ts";
import { equalReplies } from "../../machine/marks/comparable_reply.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import { seededRandom } from "../../base/random/random.ts";
import { position } from "../../checks/entries.ts";
import type { App, MachineContext } from "../sim/app.ts";
import type { HostOutcome } from "./host_outcome.ts";

/** An edge of the graph. */
type Edge =
  /** Apply a batch of entries. */
  | { readonly type: "batch"; readonly entries: readonly Entry[] }
  /** Take a snapshot and restore a new state machine from it. */
  | { readonly type: "restored" };

/** Two paths that give different replies. */
export interface Divergence {
  /** A description of the difference. */
  readonly sentence: string;
  /** The two paths, one line each. */
  readonly paths: readonly string[];
}

const MAX_PATHS = 20_000;

/** The batches and snapshot restores seen in an exploration. */
export class ApplyGraph {
  readonly #batches = new Map<string, Map<string, readonly Entry[]>>();
  readonly #snapshots = new Set<string>();

  /** Adds the batches and restores of one transition. */
  record({ applied }: HostOutcome): void {
    for (const work of applied) {
      if (work.type === "restore") this.#snapshots.add(position(work.at));
      else this.#recordBatch(position(work.after), work.entries);
    }
  }

  #recordBatch(from: string, entries: readonly Entry[]): void {
    const batches = this.#batches.get(from) ?? new Map<string, readonly Entry[]>();
    this.#batches.set(from, batches);
    const last = entries.at(-1);
    if (last !== undefined) batches.set(position(last), entries);
  }

  /** All maximal paths from the empty log, shortest first. */
  paths(): readonly (readonly Edge[])[] {
    const paths: (readonly Edge[])[] = [];
    let frontier: { readonly at: string; readonly steps: readonly Edge[] }[] = [{ at: "0/0", steps: [] }];
    while (frontier.length > 0 && paths.length < MAX_PATHS) {
      const next: typeof frontier = [];
      for (const { at, steps } of frontier) {
        const batches = this.#batches.get(at);
        const canRestore = this.#snapshots.has(at) && steps.at(-1)?.type === "batch";
        if (canRestore) next.push({ at, steps: [...steps, { type: "restored" }] });
        for (const [to, entries] of batches ?? []) next.push({ at: to, steps: [...steps, { type: "batch", entries }] });
        if (batches === undefined && !canRestore) paths.push(steps);
      }
      frontier = next;
    }
    return paths;
  }

  /** Finds two paths on which `app` replies differently. Returns null if there are none. */
  async divergence<Command, Reply, Query, Answer>(
    app: App<Command, Reply, Query, Answer>,
  ): Promise<Divergence | null> {
    const known = new Map<string, { readonly reply: Bytes; readonly path: readonly Edge[] }>();
    for (const path of this.paths()) {
      for (const { place, reply, steps } of await repliesAlong(app, path)) {
        const before = known.get(place);
        if (before === undefined) known.set(place, { reply, path: path.slice(0, steps) });
        else if (!equalReplies(before.reply, reply)) {
          const [index, term] = place.split("/");
          const [one, other] = [before.reply, reply].map(describeBytes);
          return {
            sentence: `the reply to entry ${index} of term ${term} is ${one} on one node and ${other} on another`,
            paths: [
              `One node applied ${describePath(before.path)}.`,
              `The other node applied ${describePath(path.slice(0, steps))}.`,
            ],
          };
        }
      }
    }
    return null;
  }
}

interface ObservedReply {
  /** The index and the term of the command. */
  readonly place: string;
  readonly reply: Bytes;
  /** The number of steps taken along the path. */
  readonly steps: number;
}

async function repliesAlong<Command, Reply, Query, Answer>(
  app: App<Command, Reply, Query, Answer>,
  path: readonly Edge[],
): Promise<readonly ObservedReply[]> {
  const machineContext: MachineContext = { clock: new SimulatedClock(), random: seededRandom(1) };
  const replies: ObservedReply[] = [];
  let machine = app.machine(machineContext);
  let index = 0;
  for (let i = 0; i < path.length; i++) {
    const step = path[i];
    if (step.type === "restored") {
      const chunks = await copyChunks(machine.snapshot());
      machine = app.machine(machineContext);
      await machine.restore(chunks, { index, records: [] });
      continue;
    }
    index = step.entries[step.entries.length - 1].index;
    for (const [place, reply] of await applyEntries(machine, step.entries)) {
      replies.push({ place, reply, steps: i + 1 });
    }
  }
  return replies;
}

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

// A state machine may write each chunk into the same memory.
async function copyChunks(chunks: AsyncIterable<Bytes>): Promise<AsyncIterable<Bytes>> {
  const all: Bytes[] = [];
  for await (const chunk of chunks) all.push(chunk.slice());
  return (async function* () {
    yield* all;
  })();
}

function describePath(path: readonly Edge[]): string {
  const words = path.map((step) =>
    step.type === "restored" ? "a snapshot of that state" : `[${step.entries.map(position).join(" ")}]`
  );
  return words.join(", then ");
}

function describeBytes(bytes: Bytes): string {
  const text = new TextDecoder().decode(bytes);
  return /^[\x20-\x7e]*$/.test(text) ? text : `the bytes ${bytes}`;
}
