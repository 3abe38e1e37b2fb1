// Runs the simulator's invariants on the states that a replay computes, for `reducer_check.ts`.
//
// A log can be far longer than a simulation, so the checks that scan whole logs are limited here in time and memory.
// Each invariant is reported at most once.
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import {
  assertHasCommittedEntries,
  type Check,
  type Commits,
  committedStaysIn,
  CommittedTerms,
  type HostView,
  LEADER_COMPLETENESS,
  logMatchingWithin,
  logWritesAreReported,
  nobodyObjects,
  onlyDurableIsApplied,
  ownCommitsAreImmutable,
  queuesEnd,
  STEP_CHECKS,
  Violation,
} from "../../checks/invariants/mod.ts";
import type { LogStep } from "../fold/log_fold.ts";

/** Refused inputs are reported separately, and queue lengths depend on the host. */
const EXCLUDED_CHECKS = [nobodyObjects().name, queuesEnd().name];

/** This check compares a host's report with the node's state. The other checks of a step hold even in a wrong state. */
const APPLIED_CHECK = onlyDurableIsApplied().name;

const WHOLE_LOG_CHECKS = [logWritesAreReported().name, ownCommitsAreImmutable().name];
const MAX_SCANNED_ENTRIES = 1_000;

/** Comparing a whole log after each append is slow, so later in a run it is compared only after other changes. */
function withoutLongScans(check: Check): Check {
  if (!WHOLE_LOG_CHECKS.includes(check.name)) return check;
  return {
    name: check.name,
    stepped(step, cluster) {
      const before = step.before.log;
      const after = step.after.log;
      if (before === after || (after.lastIndex > MAX_SCANNED_ENTRIES && isExtended(before, after))) return;
      check.stepped?.(step, cluster);
    },
  };
}

/** Whether `after` has all entries of `before`, and new ones directly after them. */
function isExtended(before: Log, after: Log): boolean {
  return after.entriesSince(before).at(0)?.index === before.lastIndex + 1;
}

/** The memory for the latest entries, whose data a violation quotes. Digests stand for the earlier ones. */
const MAX_KEPT_BYTES = 1 << 19;

/** By Log Matching, the latest committed entries imply the others. Checking only these keeps elections cheap. */
const MAX_COMMITS_CHECKED = 1_000;

function newLeadersAreComplete(committed: Commits): Check {
  return {
    name: LEADER_COMPLETENESS,
    stepped({ after, before }) {
      if (after.role === "leader" && before.role !== "leader") {
        assertHasCommittedEntries(after, committed, committed.highest - MAX_COMMITS_CHECKED);
      }
    },
  };
}

export interface BrokenInvariant {
  readonly name: string;
  readonly description: string;
  readonly line: number;
  /** What it compares: the states of several nodes, a host's report with its node's state, or only one step. */
  readonly scope: "cluster" | "host" | "step";
}

export class ReplayedInvariants {
  readonly #onBroken: (broken: BrokenInvariant) => void;
  readonly #hosts: HostView[] = [];
  readonly #clusterChecks: readonly Check[];
  /** The checks that have not failed yet. */
  readonly #checks: Set<Check>;

  /** If an initial state is only assumed, the logs of different nodes cannot be compared. */
  constructor({ isStartAssumed }: { readonly isStartAssumed: boolean }, onBroken: (broken: BrokenInvariant) => void) {
    const committed = new CommittedTerms(MAX_KEPT_BYTES);
    this.#onBroken = onBroken;
    this.#clusterChecks = isStartAssumed
      ? []
      : [logMatchingWithin(MAX_KEPT_BYTES), newLeadersAreComplete(committed), committedStaysIn(committed)];
    this.#checks = new Set([
      ...STEP_CHECKS.filter(({ name }) => !EXCLUDED_CHECKS.includes(name)).map(withoutLongScans),
      ...this.#clusterChecks,
    ]);
  }

  started(node: Node, line: number): void {
    const host = this.#updateHost(node);
    this.#run(line, (check) => check.started?.(host, node, [], { hosts: this.#hosts }));
  }

  stepped({ after, before, line, message, outbox }: LogStep): void {
    const step = { host: this.#updateHost(after), before, message, after, outbox };
    const cluster = { hosts: this.#hosts };
    this.#run(line, (check) => check.stepped?.(step, cluster));
  }

  #updateHost(node: Node): HostView {
    const host = { id: node.id, incarnation: 1, node, log: () => node.log };
    const at = this.#hosts.findIndex(({ id }) => id === node.id);
    if (at < 0) this.#hosts.push(host);
    else this.#hosts[at] = host;
    return host;
  }

  #run(line: number, call: (check: Check) => void): void {
    for (const check of this.#checks) {
      try {
        call(check);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        this.#checks.delete(check); // its history is inconsistent from here on
        this.#onBroken({ name: check.name, description: error.message, line, scope: this.#scopeOf(check) });
      }
    }
  }

  #scopeOf(check: Check): BrokenInvariant["scope"] {
    if (this.#clusterChecks.includes(check)) return "cluster";
    return check.name === APPLIED_CHECK ? "host" : "step";
  }
}
