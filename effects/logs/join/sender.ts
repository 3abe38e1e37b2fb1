// Tracks in which terms a node may have taken steps that none of its logs has, for `causal_merge.ts`.
//
// A killed process may lose its last lines, so a peer can receive a message that the sender's log never sends. That is
// excusable only if the message's term lies in a gap: between the term that the node had stored when its log ended, and
// the term in which it restarted.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { LogEvent } from "../events/log_event.ts";
import type { Life } from "../runs/outline.ts";
import { confirmsWrite, groupOf, isEmpty, type ProcessLog } from "../parse/process_log.ts";

/** What the merged events show of one node. */
export class Sender {
  #state: Node | undefined;
  /** The highest term that its current process is known to have stored. */
  #storedTerm = 0;
  /** Its logs that have not ended, the oldest last. */
  readonly #remaining: ProcessLog[];
  /** The ranges of terms in which it may have taken steps that no log has. */
  readonly #gaps: (readonly [first: number, last: number])[] = [];
  /** The highest term in them, which spares most searches. */
  #lastGapTerm = 0;

  /** `logs` are the node's logs, the oldest first. Unless the first one starts empty, earlier steps are missing. */
  constructor(readonly id: NodeId, logs: readonly ProcessLog[]) {
    this.#remaining = logs.toReversed();
    const start = logs[0].starts.get(id);
    if (start !== undefined && (!isEmpty(start) || logs[0].isResumed)) this.#addGap(0, start.term);
  }

  /** Whether all of its logs are merged. */
  get hasEnded(): boolean {
    return this.#remaining.length === 0;
  }

  /** One of its events is merged, and leaves it in the state `after`. */
  take(event: LogEvent, after: Node | undefined): void {
    this.#state = after;
    this.#storedTerm = storedTermAfter(event, this.#storedTerm);
  }

  /**
   * After the end of a log, the node may have taken further steps, up to the term in which it restarts. It stores its
   * term before it sends a message in it, unless its host is one that `losesTerms`.
   */
  endLog(log: ProcessLog, { losesTerms }: { readonly losesTerms: boolean }): void {
    this.#remaining.splice(this.#remaining.lastIndexOf(log), 1);
    const restartTerm = this.#remaining.at(-1)?.starts.get(this.id)?.term ?? Infinity;
    const isUnbounded = losesTerms || restartTerm < (this.#state?.term ?? 0);
    // A process whose whole log is lost may have started in between, from the stored term.
    this.#addGap(Math.min(this.#storedTerm, restartTerm), isUnbounded ? Infinity : restartTerm);
  }

  /** Whether the step that sent the message may be missing from the node's logs. */
  mayHaveLost({ term, type }: PeerMessage): boolean {
    // A pre-vote has a future term, and a forwarded request may have none.
    const hasOwnTerm = term > 0 && !type.includes("PreVote");
    if (!hasOwnTerm) return this.#gaps.length > 0;
    return term <= this.#lastGapTerm &&
      this.#gaps.findLast(([first, last]) => first <= term && term <= last) !== undefined;
  }

  /** A host may send another snapshot than the reducer names, but only one that its leader has committed. */
  hasSnapshot(message: PeerMessage): boolean {
    const state = this.#state;
    if (message.type !== "InstallSnapshot" || state === undefined) return false;
    return state.term === message.term && state.role === "leader" && state.commit >= message.snapshot.index;
  }

  #addGap(first: number, last: number): void {
    this.#gaps.push([first, last]);
    this.#lastGapTerm = Math.max(this.#lastGapTerm, last);
  }
}

function storedTermAfter({ happened }: LogEvent, before: number): number {
  if (happened.kind === "state") return happened.isRepeated ? 0 : happened.state.term;
  return happened.kind === "message" && confirmsWrite(happened.message)
    ? Math.max(before, happened.message.term)
    : before;
}

/** Only a restart within one file counts, because another file may belong to another run. */
export function hasLostTerm(lives: readonly Life[]): boolean {
  return lives.slice(1).some(({ outline, start }, i) =>
    groupOf(outline.log) === groupOf(lives[i].outline.log) && start.term < lives[i].storedTerm
  );
}
