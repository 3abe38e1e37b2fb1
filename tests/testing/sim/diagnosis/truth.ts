// Compares a diagnosis with the faults that were injected. It must name each fault that is large enough to matter, and
// claim no other fault, node, link or time.
import type { NodeId } from "../../../../core/entry.ts";
import { nodesOf } from "../../../../effects/runtime/findings/affected_nodes.ts";
import { describeFault as describeClaim } from "../../../../effects/runtime/findings/describe_finding.ts";
import type { Cause, Finding, Ways } from "../../../../effects/runtime/findings/finding.ts";
import type { ClusterStatus } from "../../../../effects/runtime/status/cluster_status.ts";
import type { InjectedFault } from "../../../../effects/testing/sim/lasting/faults.ts";
import type { LastingFault } from "../../../../effects/testing/sim/lasting/scenario.ts";
import { describeFault } from "../../../../effects/testing/sim/lasting/describe_scenario.ts";

/** What has really happened. Times are simulated milliseconds. */
export interface Truth {
  readonly faults: readonly InjectedFault[];
  /** Infinity while the faults last. */
  readonly healedAt: number;
  readonly now: number;
  readonly electionMs: number;
  /** The current members, and those among them that the operator has added. */
  readonly members: readonly NodeId[];
  readonly newNodes: readonly NodeId[];
  /** Whether the operator has added a node whose snapshot was slow. */
  readonly hasJoin: boolean;
}

/** Recordings hold only the reducer's messages, so they cannot show a link that carries none. */
export type Source = "reports" | "recordings";

type FaultType = LastingFault["type"];

/** The faults of a node, or of its links, that make each claim true. */
const TRUE_FOR: Partial<Record<Cause["type"], readonly FaultType[]>> = {
  StoodStill: ["paused", "slowProcess"],
  SlowDisk: ["slowDisk"],
  SlowApply: ["slowApply", "slowSnapshots"],
  Crashed: ["down"],
  Down: ["down"],
  Unheard: ["down", "paused", "cut"],
  Cut: ["cut", "loss"],
  LostMessages: ["cut", "loss"],
  SlowMessages: ["latency", "bandwidth"],
};

/** These findings describe what clients and operators saw or did, and blame nothing. */
const SYMPTOMS: readonly Cause["type"][] = [
  "WritesWaited",
  "FailedRequests",
  "NoLeader",
  "LeaderChanged",
  "HandedOver",
];

/** The untrue findings, and the faults that no finding names. */
export function untruthsIn(findings: readonly Finding[], truth: Truth, source: Source): readonly string[] {
  const claims = findings.filter(({ cause }) => !SYMPTOMS.includes(cause.type));
  const untrue = claims.flatMap((finding) => {
    const why = whyUntrue(finding, truth, source);
    return why === null ? [] : [`${why}: ${describeClaim(finding)}`];
  });
  const unnamed = truth.faults.filter((injected) =>
    mustBeNamed(injected, truth, source) && !claims.some(({ cause }) => isBlamed(injected, cause))
  );
  const lostQuorum = findings.some(({ effects }) => effects.some(({ type }) => type === "NoQuorum"));
  return [
    ...untrue,
    ...unnamed.map(({ fault, node }) => `not named: node ${node} ${describeFault(fault)}`),
    ...lostQuorum ? ["no such fault: a majority was unavailable"] : [],
  ];
}

/** The untrue parts of an overview. Its other problems are the ongoing findings from the same reports. */
export function untruthsInStatus({ health, members, problems }: ClusterStatus, truth: Truth): readonly string[] {
  const faults = truth.healedAt === Infinity ? truth.faults : [];
  const has = (id: NodeId, ...types: readonly FaultType[]): boolean =>
    faults.some(({ fault, node }) => node === id && types.includes(typeOf(fault)));
  const isCutFrom = (id: NodeId): boolean =>
    faults.some(({ fault, peers }) => typeOf(fault) === "cut" && peers?.includes(id));
  const wrong = members.filter(({ id, state }) =>
    state === "unreachable"
      ? !has(id, "down", "paused", "cut", "loss") && !isCutFrom(id)
      : state === "stalled"
      ? !truth.faults.some(({ node }) => node === id) && !truth.hasJoin
      : faults.some(({ fault, node }) => node === id && (fault.type === "down" || fault.type === "paused"))
  );
  return [
    ...wrong.map(({ id, state }) => `wrong state: node ${id} is ${state}`),
    ...problems.filter((problem) => /cannot reach a majority/.test(problem)).map((text) => `no such fault: ${text}`),
    ...health === "healthy" && faults.some((injected) => mustBeNamed(injected, truth, "reports") && isSteady(injected))
      ? ["not named: the cluster is called healthy"]
      : [],
  ];
}

function whyUntrue(finding: Finding, truth: Truth, source: Source): string | null {
  const { cause } = finding;
  if (cause.type === "Removed") return truth.members.includes(cause.node) ? "no such fault" : null;
  const isJoining = truth.hasJoin && isAboutCatchingUp(cause) && "node" in cause && truth.newNodes.includes(cause.node);
  if (isJoining) return null;
  // A removed node gives no report, and its peers cannot tell its slow process from slow links.
  const isUnreported = ({ fault, node }: InjectedFault): boolean =>
    fault.type === "slowProcess" && !truth.members.includes(node) && cause.type === "SlowMessages" &&
    linksIn(cause).every(([link]) => link.includes(node));
  if (source === "reports" && truth.faults.some(isUnreported)) return null;
  const blamed = truth.faults.filter((injected) => isBlamed(injected, cause));
  const isCovered = "senders" in cause
    ? linksIn(cause).every((link) => link.some(([from, to]) => blamed.some((one) => affects(one, from, to))))
    : blamedNodes(cause).every((id) => blamed.some(({ node, peers }) => node === id || peers?.includes(id)));
  if (blamed.length === 0 || !isCovered) return "no such fault";
  return hasRightTimes(finding, blamed, truth) ? null : "wrong times";
}

/** Whether a finding blames this fault's node or link for something that the fault does. */
function isBlamed(injected: InjectedFault, cause: Cause): boolean {
  const { fault, node, peers } = injected;
  // Any fault can keep its node from catching up, or make it a dead voter.
  if (cause.type === "Behind" || (cause.type === "Alert" && cause.code === "DeadVoter")) {
    const isOutage = TRUE_FOR.Unheard?.includes(typeOf(fault)) || fault.type === "loss";
    return (cause.node === node || peers?.includes(cause.node) === true) && (cause.type === "Behind" || isOutage);
  }
  if (cause.type === "Alert" && cause.code === "DiskFull") return cause.node === node && fault.type === "fullDisk";
  // Without the node's own report, a long delay looks like silence. The recording of a paused node just ends.
  if (cause.type === "Unheard" && (fault.type === "latency" || fault.type === "slowProcess")) {
    return cause.node === node && cause.isRemoved === true;
  }
  if (cause.type === "Down" && cause.recordingEnd === "cut" && typeOf(fault) === "paused") return cause.node === node;
  if (cause.type === "Alert" && cause.what.includes("too slow to lead")) {
    return cause.node === node || peers?.includes(cause.node) === true;
  }
  if (!TRUE_FOR[isAboutCatchingUp(cause) ? "SlowApply" : cause.type]?.includes(typeOf(fault))) return false;
  if (!("senders" in cause)) return blamedNodes(cause).includes(node);
  return linksIn(cause).flat().some(([from, to]) => affects(injected, from, to));
}

function isAboutCatchingUp(cause: Cause): boolean {
  return cause.type === "Behind" || cause.type === "SlowApply" ||
    (cause.type === "Alert" && cause.what.includes("state machine is stalled"));
}

function blamedNodes(cause: Cause): readonly NodeId[] {
  return cause.type === "Unheard" ? [cause.node] : nodesOf(cause);
}

/**
 * What a finding claims, as groups of directed links of which at least one is faulty. A finding about both directions
 * is true if either fails.
 */
function linksIn({ bothWays, receivers, senders }: Ways): readonly (readonly (readonly [NodeId, NodeId])[])[] {
  const between = (a: NodeId, b: NodeId) => bothWays ? [[a, b] as const, [b, a] as const] : [[a, b] as const];
  return senders.flatMap((a) =>
    (receivers.length > 0 ? receivers : senders.filter((b) => b > a)).map((b) => between(a, b))
  );
}

function affects({ fault, node, peers }: InjectedFault, from: NodeId, to: NodeId): boolean {
  const links = fault.type === "flapping" ? fault.outage : fault;
  if (!("direction" in links)) return false;
  const joins = (near: NodeId, far: NodeId): boolean => near === node && (peers?.includes(far) ?? true);
  return (links.direction !== "in" && joins(from, to)) || (links.direction !== "out" && joins(to, from));
}

/** No finding begins before its fault or long outlasts it, and a steady outage is reported for its whole length. */
function hasRightTimes(
  { cause, from, isEndUnknown, to }: Finding,
  blamed: readonly InjectedFault[],
  truth: Truth,
): boolean {
  const { electionMs, healedAt, now } = truth;
  const since = Math.min(...blamed.map(({ since }) => since));
  // A link is tried at least once a second, and a node without a leader campaigns at least every two timeouts.
  const precisionMs = 1_000 + 2 * electionMs;
  if (from < since - precisionMs) return false;
  // What a slow part has begun still takes its time, and so does catching up.
  const lagMs = Math.max(...blamed.map(({ fault }) => "ms" in fault ? 2 * fault.ms : 0));
  const isBacklog = isAboutCatchingUp(cause) || blamed.some(({ fault }) => fault.type === "bandwidth");
  if (!isBacklog && (to ?? now) > healedAt + lagMs + precisionMs) return false;
  const isOutage = ["Cut", "Crashed", "Down", "StoodStill"].includes(cause.type) &&
    blamed.every(({ fault, node }) => ["cut", "down", "paused"].includes(fault.type) && truth.members.includes(node));
  const isNew = nodesOf(cause).some((id) => truth.newNodes.includes(id) || !truth.members.includes(id));
  return !isOutage || isNew ||
    (from <= since + precisionMs && (isEndUnknown === true || (to ?? Infinity) >= healedAt - precisionMs));
}

/** Whether a fault is well above the size at which it delays requests, and was not removed together with its node. */
function mustBeNamed({ fault, node, peers }: InjectedFault, { electionMs, members }: Truth, source: Source): boolean {
  if (
    !members.includes(node) ||
    (peers !== null && (source === "recordings" || !peers.some((id) => members.includes(id))))
  ) {
    return false;
  }
  switch (fault.type) {
    case "down":
    case "paused":
    case "cut":
      return true;
    case "flapping":
      return fault.downMs >= 1_000 + electionMs;
    case "slowDisk":
    case "slowProcess":
    case "latency":
      return fault.ms >= 700;
    case "slowApply":
      return fault.ms >= 2_000;
    case "loss":
      return fault.probability >= 0.3;
    case "bandwidth":
      return fault.bytesPerMs <= 0.3;
    case "fullDisk": // A recording shows only the entries that the node has ignored.
      return source === "reports" && fault.reserveShare < 0.5;
    case "slowSnapshots": // It harms nobody unless a snapshot is needed.
      return false;
  }
}

function isSteady({ fault }: InjectedFault): boolean {
  return fault.type !== "flapping" && fault.type !== "loss";
}

/** A flapping fault counts as its outage. */
function typeOf(fault: LastingFault): FaultType {
  return fault.type === "flapping" ? fault.outage.type : fault.type;
}
