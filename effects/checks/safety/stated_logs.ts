// Checks Log Matching (§5.3) against stated logs, which are those that a line of the message log gives in full, as at a
// restart. Two entries with the same index and term must have the same data. The rule in `replication.ts` compares only
// appends with each other.
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { entryFacts } from "./entry_table.ts";
import { digestOf, type Evidence, termFacts } from "./evidence.ts";
import { differ } from "./replication.ts";
import type { ProofLine } from "./rules.ts";
import { type FoundViolation, violation } from "./violation.ts";

/** The latest stated log of each node. It reports only the first difference. */
export class StatedLogs {
  readonly #report: (violation: FoundViolation) => void;
  readonly #logs = new Map<NodeId, { readonly log: Log; readonly line: number }>();
  #hasReported = false;

  constructor(report: (violation: FoundViolation) => void) {
    this.#report = report;
  }

  set(node: NodeId, log: Log, line: number): void {
    this.#logs.set(node, { log, line });
  }

  /** Compares the entries that `holder` shows on `line` with the logs so far. */
  compare(holder: NodeId, entries: readonly Entry[], line: number): void {
    if (this.#hasReported) return;
    for (const [node, stated] of this.#logs) {
      const entry = entries.find((entry) => hasOtherData(stated.log, entry));
      if (entry === undefined) continue;
      return this.#reportDifference(holder, entry, line, { line: stated.line, note: `the log of node ${node}` });
    }
  }

  /** Compares the logs with all appends, including those that came before them. */
  compareWithSent(evidence: Evidence): void {
    if (this.#hasReported) return;
    for (const [node, { line, log }] of this.#logs) {
      for (const entry of log.slice(log.first, log.lastIndex)) {
        const sent = entryFacts(termFacts(evidence, entry.term).entries, entry.index);
        if (sent === undefined || entry.data.length === 0 || !differ(sent.digest, digestOf(entry.data))) continue;
        return this.#reportDifference(node, entry, line, { line: sent.line, note: "the entry is first sent" });
      }
    }
  }

  #reportDifference(node: NodeId, { index, term }: EntryId, line: number, proof: ProofLine): void {
    this.#hasReported = true;
    this.#report(
      violation(line, { kind: "entries-differ", node, entry: { index, term }, previousTerms: null }, [proof]),
    );
  }
}

/** Whether the log has this entry's index and term with other data. An entry without data may have left it out. */
function hasOtherData(log: Log, { data, index, term }: Entry): boolean {
  if (index < log.first || !log.matches(index, term)) return false;
  const held = log.at(index).data;
  if (data.length === 0 || held.length === 0) return false;
  return differ(digestOf(data), digestOf(held));
}
