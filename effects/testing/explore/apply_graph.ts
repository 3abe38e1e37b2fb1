// Checks that a state machine's replies do not depend on batch boundaries, snapshots or restarts.
//
// A log's last entry determines its contents (Log Matching, §5.3). An exploration therefore yields a graph whose
// vertices are log positions and whose edges are applied batches and snapshot restores. Every explored state machine
// followed one path through this graph, so it is enough to compare the replies along all paths.
import type { Bytes, Entry } from "../../../core/entry.ts";
import { equalReplies } from "../../machine/marks/comparable_reply.ts";
import { position } from "../../checks/entries.ts";
import type { App } from "../sim/app.ts";
import type { HostOutcome } from "./host_outcome.ts";
import { type Edge, type ObservedReply, repliesAlong } from "./apply_path.ts";

/** Two paths that give different replies. */
export interface Divergence {
  /** A description of the difference. */
  readonly sentence: string;
  /** The two paths, one line each. */
  readonly paths: readonly string[];
}

/** A path from the empty log to the position `at`, which is written as `index/term`. */
interface PartialPath {
  readonly at: string;
  readonly steps: readonly Edge[];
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
    let frontier: readonly PartialPath[] = [{ at: "0/0", steps: [] }];
    while (frontier.length > 0 && paths.length < MAX_PATHS) {
      for (const path of frontier) if (this.#isMaximal(path)) paths.push(path.steps);
      frontier = frontier.flatMap((path) => this.#extensionsOf(path));
    }
    return paths;
  }

  #isMaximal(path: PartialPath): boolean {
    return !this.#batches.has(path.at) && !this.#canRestore(path);
  }

  /** A restore stays at its position, so two in a row would add nothing. */
  #canRestore({ at, steps }: PartialPath): boolean {
    return this.#snapshots.has(at) && steps.at(-1)?.type === "batch";
  }

  /** The paths that are one edge longer. */
  #extensionsOf(path: PartialPath): readonly PartialPath[] {
    const { at, steps } = path;
    const longer: PartialPath[] = this.#canRestore(path) ? [{ at, steps: [...steps, { type: "restored" }] }] : [];
    for (const [to, entries] of this.#batches.get(at) ?? []) {
      longer.push({ at: to, steps: [...steps, { type: "batch", entries }] });
    }
    return longer;
  }

  /** Finds two paths on which `app` replies differently. Returns null if there are none. */
  async divergence<Command, Reply, Query, Answer>(
    app: App<Command, Reply, Query, Answer>,
  ): Promise<Divergence | null> {
    const firstReplies = new Map<string, ObservedReply>();
    for (const path of this.paths()) {
      for (const observed of await repliesAlong(app, path)) {
        const first = firstReplies.get(observed.place);
        if (first === undefined) firstReplies.set(observed.place, observed);
        else if (!equalReplies(first.reply, observed.reply)) return describeDivergence(first, observed);
      }
    }
    return null;
  }
}

function describeDivergence(one: ObservedReply, other: ObservedReply): Divergence {
  const [index, term] = one.place.split("/");
  const replies = `${describeBytes(one.reply)} on one node and ${describeBytes(other.reply)} on another`;
  return {
    sentence: `the reply to entry ${index} of term ${term} is ${replies}`,
    paths: [`One node applied ${describePath(one.path)}.`, `The other node applied ${describePath(other.path)}.`],
  };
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
