// How a leader adds an empty process. It checks the request, probes the process's address (the action `Verify`), and
// then makes one change of members. The process repeats its request until it has an id, so no step needs a retry.
//
// A removal cannot be undone, so it needs evidence that a name server cannot fake: a silent member is replaced only if
// an empty process is configured with that member's address, or if the member is ephemeral.
//
// docs/maintainers/forming.md defines the terms.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { E, O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep } from "./action.ts";
import { type Incarnation, isStatic } from "./addresses.ts";
import type { JoinRequest } from "./observation.ts";
import type { MemberView, View } from "./node_view.ts";
import { type Answered, joinerOf, type ProbeRequest } from "./probe.ts";
import type { Objection } from "./reasons.ts";
import type { Running } from "./state.ts";
import { isCrowded } from "./survey.ts";
import { versionGap } from "./versions.ts";
import { idOf, isLive, leads, sharedName } from "./view.ts";

const MAX_OBJECTIONS = 100;

/** Whether this node's own list has led it to the process. */
export function hasFound({ joiners }: Running, incarnation: Incarnation): boolean {
  return [...joiners.values()].some((found) => found.includes(incarnation));
}

/** Handles a probe from a process that is not a member. Only the leader may add it. */
export function requestedJoin(before: Running, view: View, request: ProbeRequest): FormingStep {
  const ownId = O.toUndefined(view.clusterId);
  const { address, appVersion, cluster = view.cluster, clusterId = ownId, incarnation } = request;
  if (idOf(view, incarnation) !== undefined || clusterId !== ownId) return [before, []];
  // An early survey finds the process. Among many processes, only the leader sends one, and only if it has to.
  const needsSurvey = !isCrowded(before, view) || (leads(view) && !hasFound(before, incarnation));
  const state = { ...before, hasNewProber: before.hasNewProber || needsSurvey };
  const hold: Action = { type: "HoldVersions", request };
  // A probe without an address does not ask to join. If it states versions, the process is about to ask.
  if (address === null) return [state, appVersion === undefined ? [] : [hold]];
  if (!state.config.acceptsJoins || !leads(view) || cluster !== view.cluster) return [state, [hold]];
  const [next, actions] = verify(state, view, { ...request, address });
  return [next, [hold, ...actions]];
}

/** Probes the process's address, and those of the silent members, at which the same process may answer. */
function verify(state: Running, view: View, request: JoinRequest): FormingStep {
  const silent = view.members.filter((member) => !isLive(state, member)).map(({ address }) => address);
  return pipe(
    checkVersions(view, request),
    O.alt(() => checkSharedName(state, view, request)),
    O.match(
      (): FormingStep => [state, [{ type: "Verify", request, names: [...new Set([request.address, ...silent])] }]],
      (reason) => reportObjection(state, request, reason),
    ),
  );
}

function checkVersions(view: View, request: JoinRequest): Option<Objection> {
  return pipe(versionGap(request, view), O.map((gap): Objection => ({ type: "Outdated", gap })));
}

/**
 * The leader must have found a process under the shared name if that process advertises an IP address. A process with a
 * DNS name of its own checks the cluster itself (`deployments.ts`).
 */
function checkSharedName(state: Running, view: View, { address, incarnation }: JoinRequest): Option<Objection> {
  const name = sharedName(state, view);
  const listsEveryNode = name !== undefined && !view.members.some((member) => member.address === name);
  return listsEveryNode && isStatic(address) && !hasFound(state, incarnation)
    ? O.some({ type: "NotFoundUnderName", name })
    : O.none;
}

/**
 * Adds the process once its address has been probed. If it replaces a member that has lost its data, that member is
 * removed first: an addition would raise the quorum, to which the lost member cannot contribute.
 */
export function verifiedJoin(
  state: Running,
  view: View,
  request: JoinRequest,
  answers: readonly Answered[],
): FormingStep {
  const { incarnation } = request;
  // An unapplied change may already have taken the next id.
  if (!leads(view) || view.isChangingMembers || idOf(view, incarnation) !== undefined) return [state, []];
  const replaced = replacedMember(state, view, request, answers);
  if (E.isLeft(replaced)) return reportObjection(state, request, replaced.left);

  const objections = new Map(state.objections);
  objections.delete(incarnation);
  if (O.isNone(replaced.right)) {
    const id = Math.max(view.highestId, state.highestRemovedId) + 1;
    return [{ ...state, objections }, [{ type: "Add", id, request }]];
  }
  const { id } = replaced.right.value;
  const highestRemovedId = Math.max(state.highestRemovedId, id);
  return [{ ...state, objections, highestRemovedId }, [{ type: "Remove", id, cause: "Replaced" }]];
}

/** The member whose place the process takes, if any. */
function replacedMember(
  state: Running,
  { members }: View,
  request: JoinRequest,
  answers: readonly Answered[],
): Either<Objection, Option<MemberView>> {
  const { address, incarnation } = request;
  const reachedAt = answers.filter(({ answer }) => joinerOf(answer) === incarnation).map(({ name }) => name);
  if (!reachedAt.includes(address)) return E.left({ type: "Unreachable", address });
  const former = members.find((member) => member.address === address) ??
    members.find((member) => reachedAt.includes(member.address) && !isLive(state, member));
  if (former === undefined) return E.right(O.none);
  if (isLive(state, former)) return E.left({ type: "AddressInUse", address, id: former.id });
  return former.ephemeralExpect > 0 || provesLoss(state, former, request)
    ? E.right(O.some(former))
    : E.left({ type: "MemberMayHaveMoved", address: former.address, id: former.id });
}

/**
 * Whether an empty process at the address of `member` proves that the member has lost its data. An IP address can pass to
 * another process, unless the list consists of fixed ones. A DNS name can be stale, unless the process is configured with it.
 */
function provesLoss(
  { config: { seeds } }: Running,
  member: MemberView,
  { address, isConfigured }: JoinRequest,
): boolean {
  if (member.address !== address) return false;
  return isStatic(address) ? seeds.includes(address) || seeds.every(isStatic) : isConfigured === true;
}

/** Reports an objection once. Only the latest `MAX_OBJECTIONS` are remembered. */
function reportObjection(state: Running, { address, incarnation }: JoinRequest, reason: Objection): FormingStep {
  if (JSON.stringify(state.objections.get(incarnation)) === JSON.stringify(reason)) return [state, []];
  const latest = [...state.objections].slice(-(MAX_OBJECTIONS - 1));
  const objections = new Map(latest).set(incarnation, reason);
  return [{ ...state, objections }, [{ type: "ReportObjection", address, reason }]];
}
