// Warns of an overload that does not end by itself: a node applies each command only after its caller has timed out,
// the callers retry, and the backlog keeps growing. `core/writes/futile_work.ts` has the rule. This file collects its
// samples for `startHost` and `startNode` (the "shells"), and words the warning.
import type { Node } from "../../core/node.ts";
import { type FutileWork, HEALTHY, observeWork, type SuggestedLimits } from "../../core/writes/futile_work.ts";

export class FutileWorkWatch {
  /** Whether a caller has received its reply since the last tick. The shell sets this. */
  hasReplied = false;
  /** The number of callers that have given up since the last tick. The shell increments this. */
  givenUp = 0;
  /** The highest index at which the leader has appended this node's commands. A follower's own log may lag behind it. */
  appendedAt = 0;
  #state: FutileWork = HEALTHY;

  /** Call at each tick. Returns the values to suggest for a limit on `waiting` if the node must warn, or else null. */
  tick({ applied, log, options }: Node, waiting: number): SuggestedLimits | null {
    const { appendedAt, givenUp, hasReplied } = this;
    this.hasReplied = false;
    this.givenUp = 0;
    const sample = { applied, last: Math.max(log.lastIndex, appendedAt), hasReplied, givenUp, waiting };
    const [state, limits] = observeWork(this.#state, sample, options.electionTick);
    this.#state = state;
    return limits;
  }
}

/** Continues a sentence that begins with the node. `setting` names a limit with its value. */
export function describeFutileWork(setting: string): string {
  return "is overloaded: it applies commands only after their callers have given up, and its backlog is growing. " +
    `If the callers retry, that does not end by itself. To end it, set ${setting} on every node. ` +
    "Use less if your clients give up earlier than their calls' timeoutMs. " +
    'See "Every call times out" in docs/guides/troubleshooting.md.';
}
