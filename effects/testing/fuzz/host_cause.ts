// Diagnoses a fuzz failure when the nodes run raftfold's reducer inside the user's own host.
//
// The usual causes, such as a wrong vote count, would blame the reducer, which the user did not write. So each violation, error
// or stall is translated to the `Mistake` of a host that would produce it, such as sending a message before its write is durable.
import { type FoundViolation, isCampaign, isFromLeader, NO_DIAGNOSIS, type Transit } from "../../checks/mod.ts";
import { isObject } from "../../json/struct.ts";
import {
  breachOf,
  describeMistake,
  diagnoseMistake,
  ERROR_TYPES,
  evidenceOf,
  type HintFacts,
  hintKindOf,
  type Mistake,
} from "../../logs/mod.ts";
import { findHostMistake } from "./host_evidence.ts";
import { entryTermsIn, hasOverwrite } from "./broken_promises.ts";
import type { ObservedRun } from "./observed_run.ts";
import type { Reason } from "./reason.ts";

/** An error may wrap the reducer's value in another error, and that in an effect. */
const MAX_ERROR_DEPTH = 4;

/**
 * `suspected` is what the failure itself suggests, and `hint` shows it. Unless that is proven, a mistake anywhere in the
 * run outranks it.
 */
export function reasonForHost(run: ObservedRun, suspected: Mistake | null, hint: Reason["hint"] = null): Reason {
  const diagnosis = suspected === null ? NO_DIAGNOSIS : diagnoseMistake(suspected);
  const found = diagnosis.isProven ? null : findHostMistake(run);
  const breach = found && breachOf(found.mistake);
  if (found === null || breach === null) return { hint, diagnosis };
  const { mistake, quotes } = found;
  return {
    hint: { kind: hintKindOf(breach), message: describeMistake(mistake), evidence: evidenceOf(quotes) },
    diagnosis: diagnoseMistake(mistake),
  };
}

export function mistakeOfViolation(run: ObservedRun, { facts, line }: FoundViolation): Mistake {
  const { node } = facts;
  const isDisputed = (index: number): boolean => (entryTermsIn(run.requests).get(index)?.size ?? 0) > 1;
  switch (facts.kind) {
    case "wrong-restore":
      return { kind: "snapshot-data-wrong", node };
    case "wrong-snapshot-term":
      return { kind: "snapshot-term-wrong", node };
    case "applied-again":
    case "restore-goes-back":
      return { kind: "state-repeated", node, after: facts.after, isRestore: facts.kind === "restore-goes-back" };
    case "leader-without-majority":
    case "commit-without-majority":
      return { kind: "quorum-differs", node };
    case "apply-skipped":
      // If the nodes disagree about that entry, this node may have had an empty one there.
      if (isDisputed(facts.skipped) && facts.after === "apply") break;
      return { kind: "command-skipped", node, after: facts.after, ...snapshotsAround(run, facts, line) };
  }
  return {
    kind: "nodes-disagree",
    node,
    isAboutVotes: facts.kind === "two-leaders" || facts.kind === "two-votes" || facts.kind === "term-forgotten",
    isAboutApplied: facts.kind === "applied-differ" || facts.kind === "apply-skipped",
    hasRestarted: run.ids.some((id) => run.eventsOf("crash", id).some((crash) => crash.line < line)),
    hasOverwrite: run.ids.some((id) => run.lastCrashOf(id) >= 0 && hasOverwrite(run, id)),
  };
}

/** How the snapshots before `line` relate to the commands that the node has skipped on its way to `index`. */
function snapshotsAround(
  run: ObservedRun,
  { index, node, skipped }: { readonly index: number; readonly node: number; readonly skipped: number },
  line: number,
): Pick<Mistake<"command-skipped">, "followsOwnSnapshot" | "followsSentSnapshot" | "restoresAtStart"> {
  const applied = run.ids.flatMap((id) => run.eventsOf("apply", id));
  const covers = (end: number): boolean =>
    skipped <= end && end < index && !applied.some((event) => event.index > end && event.index < index);
  return {
    followsOwnSnapshot: run.eventsOf(["compaction", "restore"], node).some((event) =>
      event.line < line && covers(event.index)
    ),
    followsSentSnapshot: run.requests.some(({ at, position, to, type }) =>
      type === "InstallSnapshot" && to === node && at < line && covers(position.index) &&
      !run.eventsOf("restore", node).some((event) => event.index === position.index && event.line < line)
    ),
    // A snapshot that is restored before any message arrives comes from the store.
    restoresAtStart: run.ids.some((id) =>
      run.eventsOf(["crash", "restore"], id).some((event, i, events) =>
        event.kind === "restore" && events[i - 1]?.kind === "crash" &&
        !run.receivedBy(id, { after: events[i - 1].at, by: event.at }).some(isSnapshot)
      )
    ),
  };
}

/** Null unless the error is, wraps or names an error of `start`, `step` or `foldPersists`. `text` is the host's own. */
export function mistakeOfError(run: ObservedRun, node: number, error: unknown, text: string): Mistake | null {
  const types = typesIn(error, MAX_ERROR_DEPTH);
  const type = ERROR_TYPES.find((name) => types.includes(name)) ?? ERROR_TYPES.find((name) => text.includes(name));
  if (type === undefined) return null;
  const arrivals = run.receivedBy(node, run.lifeUntil(node, Infinity)).filter((event) =>
    isCampaign(event) || isFromLeader(event)
  );
  return {
    kind: "error-thrown",
    node,
    type,
    lacksApplied: null,
    isAtStart: run.lastCrashOf(node) >= 0 && arrivals.length === 0,
    mayHaveRestarted: run.cluster.crashed.size > 0,
    mayHaveOverwritten: hasOverwrite(run, node),
    mayHaveSnapshot: arrivals.some(isSnapshot),
  };
}

function isSnapshot({ type }: Transit): boolean {
  return type === "InstallSnapshot";
}

function typesIn(value: unknown, depth: number): readonly unknown[] {
  if (depth === 0 || !isObject(value)) return [];
  const inner = ["cause", "left", "reason"].flatMap((field) => typesIn(value[field], depth - 1));
  return [value.type, ...inner];
}

/** Null if the stall is none that a host can cause. */
export function mistakeOfStall(run: ObservedRun, facts: HintFacts): Mistake | null {
  const hasRestored = (node: number): boolean => run.receivedBy(node, run.lifeUntil(node, Infinity)).some(isSnapshot);
  switch (facts.kind) {
    case "votes-without-leader": {
      const { hasHadLeader = false, hasSpareVote, node, staysCandidate = false } = facts;
      return { kind: "votes-unused", node, hasHadLeader, hasSpareVote, staysCandidate };
    }
    case "vote-withheld":
      return facts.isSilent ? { kind: "responses-missing", node: facts.voter } : null;
    case "unanswered-requests":
      return { kind: "responses-missing", node: facts.node };
    case "no-campaign":
      return { kind: "timer-silent", node: facts.nodes[0] };
    case "no-heartbeats":
      return { kind: "timer-silent", node: facts.silence?.leader ?? 0 };
    case "split-votes":
      return { kind: "timeouts-equal", node: 0 };
    case "term-not-raised":
    case "stale-candidate":
    case "stale-leader":
    case "append-repeated":
      return { kind: "input-forgotten", node: facts.node };
    case "campaigns-despite-heartbeats":
      return { kind: "input-forgotten", node: facts.silence?.node ?? 0 };
    case "commit-stalled":
      return facts.isOnAllNodes ? null : { kind: "own-copy-uncounted", node: facts.leader };
    case "not-applied":
      return {
        kind: "commit-unapplied",
        node: facts.node,
        hasApplied: facts.latest === "apply",
        hasSnapshot: hasRestored(facts.node),
      };
    case "lagging-follower":
      return {
        kind: "follower-starved",
        node: facts.leader,
        awaitsStatus: facts.latest?.kind === "snapshot",
        hasSnapshot: hasRestored(facts.leader),
      };
    case "snapshot-repeated":
      return { kind: "snapshot-refused", node: facts.leader };
    case "proposal-not-sent":
      return { kind: "proposal-lost", node: facts.leader };
    default:
      return null;
  }
}
