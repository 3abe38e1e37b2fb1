// Keeps track of the deliveries in a native log that no logged step has sent, and decides what a report may say about
// them. Either the sender's step is missing from the log, or the message is a "stray": it was altered on its way, or
// came from another cluster.
//
// Without line numbers, any step may be missing. Numbers leave only the beginning of a node's history and the end of
// each process in doubt. So with numbers, a report claims missing steps only if a gap or a restart shows them.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { SkippedRules } from "../../checks/mod.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { LogFold } from "../fold/log_fold.ts";
import { isEmpty } from "../parse/process_log.ts";
import { describeOriginal } from "./describe_stray.ts";
import type { GroupOptions, GroupViolation } from "./group_options.ts";
import { type StrayMessage, traceStray } from "./stray_message.ts";

export class UnsentMessages {
  readonly #events: Events;
  readonly #options: GroupOptions;
  /** For each node, whether its first logged state is empty, so that the log has its whole history. */
  readonly #startsEmpty = new Map<NodeId, boolean>();
  /** For each sender, the first line that no known loss explains. */
  readonly #unexplained = new Map<NodeId, number>();
  /** The first line whose message contradicts the reducer. */
  #proven: number | undefined;

  constructor(events: Events, options: GroupOptions) {
    this.#events = events;
    this.#options = options;
  }

  get hasUnexplained(): boolean {
    return this.#unexplained.size > 0;
  }

  /** Notes the state in which a node takes its first step. */
  addFirstState(state: Node): void {
    this.#startsEmpty.set(state.id, isEmpty(state));
  }

  /** Notes a message that contradicts the reducer, even if the report shows only another violation on its line. */
  addProven(line: number): void {
    this.#proven = Math.min(this.#proven ?? line, line);
  }

  /** Notes an unsent message if the numbers show no loss that could explain it. Returns whether they show none. */
  addIfUnexplained(sender: NodeId, line: number): boolean {
    const { hasLostNumbers, isNumbered } = this.#options;
    if (!isNumbered || hasLostNumbers || !this.#startsEmpty.get(sender)) return false;
    if (!this.#unexplained.has(sender)) this.#unexplained.set(sender, line);
    return true;
  }

  /** Notes that a restart shows lost steps of `node`. Returns the line of an earlier message that they explain. */
  explainByRestart(node: NodeId): number | undefined {
    const line = this.#unexplained.get(node);
    this.#unexplained.delete(node);
    return line;
  }

  /** Whether `node` takes no more steps after `line`, or none before its next start. */
  hasEnded(node: NodeId, line: number): boolean {
    return this.#events.find((event) => event.node === node && event.line > line)?.happened.kind !== "message";
  }

  /** The earliest stray message that the first violations point at. */
  strayBehind(violations: readonly GroupViolation[]): StrayMessage | undefined {
    // A fingerprint omits the data of entries, so altered data of the same size only shows as a conflict between logs.
    const conflicts = violations.slice(0, 1).filter(({ rule }) => rule === "log-matching" || rule === "invariant");
    const conflictLines = conflicts.flatMap(({ evidence, line }) => [line, ...evidence.map((proof) => proof.line)]);
    const appends = this.#deliveriesAt(conflictLines).filter((event) => peerMessageOf(event)?.type === "Append");
    const cited = [...appends, ...this.#deliveriesAt(this.#proven === undefined ? [] : [this.#proven])];
    for (const delivery of cited.sort((a, b) => a.line - b.line)) {
      const stray = this.#trace(delivery);
      // Lost steps are correct ones, so they would have broken no rule.
      if (stray !== null) return { ...stray, mayBeLost: false };
    }
    return undefined;
  }

  /**
   * The earliest message that no known loss explains. One whose original is known is preferred, because the others may
   * only be answers to it.
   */
  firstUnexplained(): StrayMessage | undefined {
    const strays = this.#deliveriesAt([...this.#unexplained.values()]).flatMap((delivery) => {
      const message = peerMessageOf(delivery);
      return message === null
        ? []
        : this.#trace(delivery) ?? { message, line: delivery.line, mayBeLost: true, original: null };
    });
    return strays.find(({ original }) => original !== null) ?? strays.at(0);
  }

  /** The deliveries on these lines whose senders have a log. */
  #deliveriesAt(lines: readonly number[]): readonly LogEvent[] {
    const events = this.#events;
    return lines.map((line) => events.get(lastUpTo(events.length, (i) => events.get(i).line, line)))
      .filter((event) => this.#startsEmpty.has(peerMessageOf(event)?.from ?? 0));
  }

  #trace(delivery: LogEvent): StrayMessage | null {
    return traceStray(delivery, this.#events, new LogFold("logged", this.#options.step));
  }
}

/** Adds the original of a stray message to the violation that the message has caused. */
export function withOriginal(
  found: GroupViolation,
  stray: StrayMessage,
  describeLine: (line: number) => string,
): GroupViolation {
  const { original } = stray;
  if (original === null) return found;
  const input = {
    line: original.line,
    note: `the input after which node ${stray.message.from} sends a similar message`,
  };
  return {
    ...found,
    evidence: found.facts.kind === "unsent-message" ? [input] : found.evidence,
    reducer: describeOriginal(stray, original, describeLine),
  };
}

/** The gaps that are only inferred from a message which does not fit the earlier ones. */
const INFERRED_GAPS: readonly SkippedRules["gap"]["kind"][] = [
  "brokenEntries",
  "leaderBeforeElection",
  "leaderlessLastTerm",
  "missingElection",
  "missingInputs",
  "missingRequest",
];

/** Gives the stray message as the reason for skipped rules, where the numbers show that no line is missing. */
export function withStrayAsReason(skipped: SkippedRules, { line }: StrayMessage): SkippedRules {
  if (!INFERRED_GAPS.includes(skipped.gap.kind)) return skipped;
  return { ...skipped, gap: { kind: "strayMessage", line }, isPartial: false };
}
