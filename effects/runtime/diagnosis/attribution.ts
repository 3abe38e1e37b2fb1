// Attributes each election, and each symptom that clients have noticed, to the incident that has caused it.
//
// The candidates are the *roots*, the incidents that are not side effects of others (`roots.ts`). An incident's
// *episodes* are the periods in which it can explain other problems. A *move* is a change of leader that a node has
// decided, and `HandedOver` is a leadership transfer. `timeoutMs` is the election timeout.
import type { NodeId } from "../../../core/entry.ts";
import { nodesOf } from "../findings/affected_nodes.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Election, Evidence, TimedCause } from "./evidence.ts";
import type { Incident } from "./incidents.ts";
import { maxOf, overlaps } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { INDEPENDENT_REASONS } from "../findings/move_reasons.ts";
import { accountFor, breaksQuorum, impairedNodes, OUTAGES, precedes, votersAt } from "./influence.ts";
import { isSignificant, SIDE_EFFECTS } from "./roots.ts";

/** The elections and symptoms by their causes. The key `undefined` has those whose cause is unknown. */
interface Attribution {
  /** The causes of the elections. Each is a root, or a node's recorded decision to replace the leader. */
  readonly causes: readonly Incident[];
  readonly electionsOf: ReadonlyMap<Incident | undefined, readonly Election[]>;
  readonly symptomsOf: ReadonlyMap<Incident | undefined, TimedCause[]>;
}

export function attribute(
  symptoms: readonly TimedCause[],
  roots: readonly Incident[],
  evidence: Evidence,
): Attribution {
  const { elections } = evidence;
  const causes = new Map(elections.map((one) => [one, causeOfElection(one, roots, evidence) ?? decisionOn(one)]));
  const electionsOf = groupBy(elections, (election) => causes.get(election));
  const symptomsOf = groupBy(symptoms, (symptom) => {
    const move = elections.find((election) => isCostOfMove(symptom, election, evidence));
    return causeOfSymptom(symptom, roots, evidence) ?? (move && causes.get(move));
  });
  return { causes: [...causes.values()].filter((cause) => cause !== undefined), electionsOf, symptomsOf };
}

/** A fault delays requests only if it affects the leader, the client's node, or together with others a quorum. */
function causeOfSymptom(symptom: TimedCause, roots: readonly Incident[], evidence: Evidence): Incident | undefined {
  const nearby = (root: Incident): readonly TimedCause[] =>
    root.episodes.filter((part) => precedes(part, symptom, evidence));
  const present = roots.filter((root) => root.cause.type in SIDE_EFFECTS && precedes(root, symptom, evidence));
  const victims = (root: Incident): readonly NodeId[] => nearby(root).flatMap(({ cause }) => impairedNodes(cause));
  const needed = [evidence.leaderAt(symptom.from), ...nodesOf(symptom.cause)];
  const isQuorumAffected = breaksQuorum(present.flatMap(victims), votersAt(symptom.from, evidence));
  const suspects = present.filter((root) => isQuorumAffected || victims(root).some((id) => needed.includes(id)));
  if (!accountFor(suspects.flatMap(nearby), symptom, evidence)) return undefined;
  // Among those that last long enough, the fault that began closest to the symptom is its trigger.
  const sufficient = suspects.filter((root) => accountFor(nearby(root), symptom, evidence));
  const significant = sufficient.filter((root) => isSignificant(root, evidence));
  const best = [significant, sufficient].find(({ length }) => length > 0) ?? suspects;
  return closestTo(symptom.from, best);
}

/**
 * The root that has caused an election. In order of preference, that is a transfer to the winner, an outage of the previous
 * leader, any other fault of that leader, or a fault that has helped to break the quorum.
 */
function causeOfElection(election: Election, roots: readonly Incident[], evidence: Evidence): Incident | undefined {
  const { at, before, moveReason, node } = election;
  // A leader that shuts down transfers leadership just before it exits.
  const span = { from: at, to: at + evidence.timeoutMs };
  const victims = (root: Incident): readonly NodeId[] =>
    root.episodes.filter((part) => precedes(part, span, evidence)).flatMap(({ cause }) => impairedNodes(cause));
  const transfers = roots.filter((root) =>
    root.cause.type === "HandedOver" && root.cause.to === node &&
    overlaps(root, { from: at, to: at }, evidence.timeoutMs)
  );
  const transfer = closestTo(at, transfers);
  // A move right after an election completes that election, and so shares its cause.
  const isSecondStep = evidence.elections.some((other) => other.at < at && at - other.at < evidence.timeoutMs);
  if (INDEPENDENT_REASONS.some((reason) => reason === moveReason) && !isSecondStep) return transfer;
  const present = roots.filter((root) =>
    root.cause.type in SIDE_EFFECTS && root.cause.type !== "HandedOver" &&
    (isSignificant(root, evidence) || root.activeMs >= evidence.timeoutMs / 2) && victims(root).length > 0
  );
  const ofLeader = present.filter((root) => victims(root).some((id) => id === before));
  const outages = ofLeader.filter(({ cause }) => OUTAGES.includes(cause.type));
  const ofQuorum = breaksQuorum(present.flatMap(victims), votersAt(at, evidence)) ? present : [];
  return transfer ?? closestTo(at, outages) ?? closestTo(at, ofLeader) ?? closestTo(at, ofQuorum);
}

/** A node's recorded decision is the cause of an election that no fault accounts for. */
function decisionOn({ at, before, isTimeUnknown, moveReason, node, term }: Election): Incident | undefined {
  if (moveReason === undefined || before === null) return undefined;
  const part: TimedCause = {
    cause: { type: "LeaderChanged", node, term, moveReason },
    from: at,
    to: at,
    isTimeUnknown,
  };
  return { ...part, activeMs: 0, parts: [part], episodes: [part] };
}

/** Requests wait between the decision to replace a leader and the election of its successor. */
function isCostOfMove({ from, to }: TimedCause, { at, moveReason }: Election, { timeoutMs }: Evidence): boolean {
  const isShortlyBefore = from <= at && at - from <= THRESHOLDS.recoveryTimeouts * timeoutMs;
  return moveReason !== undefined && isShortlyBefore && Math.abs(to - at) <= timeoutMs / 2;
}

/** The incident with an episode that began closest to `at`. */
function closestTo(at: number, incidents: readonly Incident[]): Incident | undefined {
  // The smallest distance is the negated maximum of the negated distances.
  const distance = (incident: Incident): number => -maxOf(incident.episodes, ({ from }) => -Math.abs(from - at));
  return incidents.toSorted((a, b) => distance(a) - distance(b))[0];
}
