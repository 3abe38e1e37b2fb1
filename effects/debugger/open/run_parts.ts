// Collects what each node did in a message log, while that log is checked. A "part" is a state of a node and the inputs that
// follow it. A new part begins at each restart, and wherever the log lacks steps.
import type { NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { PackedNumbers } from "../../base/collections/packed_numbers.ts";
import type { Input } from "../../recording/mod.ts";
import type { Node } from "../../recorder/mod.ts";
import { kindOfState, type LogEvent, type LoggedState, type LogStep, RecentSteps } from "../../logs/mod.ts";

/** A state of a node and the inputs that follow it. */
export interface RunPart {
  readonly node: Node;
  readonly line: number;
  /** Whether the state is the node's first, or may be that of a restart. */
  readonly isStart: boolean;
  /** Whether no step is missing before the state: the node has had it shortly before, or the reader has inferred it. */
  readonly isKnown: boolean;
  /** Whether the node has taken steps before the state that the log lacks. */
  readonly isRepeated?: boolean | undefined;
  /** Their `ms` is not a time yet, but an index into `Moments`. That gives each event a record of its own. */
  readonly inputs: Input[];
}

/** Collects the parts of each node while a log is checked. */
export class RunParts {
  readonly nodes = new Map<NodeId, RunPart[]>();
  readonly moments = new Moments();
  readonly #latest = new Map<NodeId, Node>();
  readonly #recent = new RecentSteps<LogStep>();

  /** Returns the number of earlier events. */
  take({ at, happened, line, node: id }: LogEvent, steps: readonly LogStep[]): number {
    const moment = this.moments.add(line, at);
    const parts = entryOf(this.nodes, id, () => []);
    if (happened.kind === "state") this.#addPart(parts, happened, line);
    for (const step of steps) {
      parts[parts.length - 1].inputs.push({ message: step.message, ms: moment });
      this.#latest.set(id, step.after);
      this.#recent.add(step);
    }
    return moment;
  }

  #addPart(parts: RunPart[], logged: LoggedState, line: number): void {
    const { isInferred, state: node } = logged;
    // A part without inputs is replaced by the next one.
    const unused = parts.at(-1)?.inputs.length === 0 ? parts.pop() : undefined;
    if (isInferred) {
      parts.push({ line, isStart: parts.length === 0, isKnown: true, ...unused, node, inputs: [] });
      return;
    }
    const kind = kindOfState(this.#latest.get(node.id), logged);
    if (kind === "same") return;
    const isKnown = !logged.isRepeated && this.#recent.find(node) !== null;
    parts.push({ node, line, isStart: kind !== "jump", isKnown, isRepeated: logged.isRepeated, inputs: [] });
  }
}

/** The line and the time of each event, outside the heap. An event without a time has that of the previous one. */
export class Moments {
  firstTime: number | null = null;
  readonly #lines = new PackedNumbers();
  /** NaN before the first timestamp. */
  readonly #times = new PackedNumbers();
  #latest = NaN;

  /** Returns the index of the event. */
  add(line: number, at: number | null): number {
    this.firstTime ??= at;
    this.#latest = at ?? this.#latest;
    this.#times.push(this.#latest);
    this.#lines.push(line);
    return this.#lines.length - 1;
  }

  lineOf(index: number): number {
    return this.#lines.get(index);
  }

  timeOf(index: number): number {
    const time = this.#times.get(index);
    return Number.isNaN(time) ? this.firstTime ?? 0 : time;
  }
}
