// Observes a node of either shell for core/writes/futile_work.ts, and words its warning.
import type { Node } from "../../core/node.ts";
import { type FutileWork, HEALTHY, observeWork } from "../../core/writes/futile_work.ts";

export class FutileWorkWatch {
  /** The shell sets these when a call that proposes a command ends. */
  hasReplied = false;
  hasGivenUp = false;
  #state: FutileWork = HEALTHY;

  /** Call at each tick. Returns the value to suggest for the limit on `waiting` if the node must warn, or else null. */
  tick({ applied, log, options }: Node, waiting: number): number | null {
    const { hasGivenUp, hasReplied } = this;
    this.hasGivenUp = this.hasReplied = false;
    const sample = { applied, last: log.lastIndex, hasReplied, hasGivenUp, waiting };
    const [state, limit] = observeWork(this.#state, sample, options.electionTick);
    this.#state = state;
    return limit;
  }
}

/** Continues a sentence that begins with the node. `setting` names a limit with its value. */
export function describeFutileWork(setting: string): string {
  return "is overloaded: it applies commands only after their callers have given up, and its backlog is growing. " +
    `If the callers retry, that does not end by itself. To end it, set ${setting} on every node. ` +
    'See "Every call times out" in docs/guides/troubleshooting.md.';
}
