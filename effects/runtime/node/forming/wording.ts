// The messages for the reasons that forming gives (`core/forming/reasons.ts`): why a process waits, why a leader
// objects to it, why its start fails, and why it stops. Each includes the remedy, if there is one.
import type { NodeId } from "../../../../core/entry.ts";
import { isStatic } from "../../../../core/forming/addresses.ts";
import type { ProbeResult } from "../../../../core/forming/probe.ts";
import type { Objection, VersionGap, WhyStartFails, WhyStopped, WhyWaiting } from "../../../../core/forming/reasons.ts";
import { LOST_MAJORITY } from "../../findings/lost_majority.ts";
import { TLS_FAILURE } from "../../transport/refusal.ts";
import { REPLACE_NODE_ADVICE, StartFailure } from "../contract/failures.ts";
import { describeGap } from "../peers/refusals.ts";

/** `describeWait`, with the error from probing the awaited address. Without it, a wrong CA looks like a dead peer. */
export function explainWait(why: WhyWaiting, results: readonly ProbeResult[]): string {
  const awaited = "address" in why ? why.address : undefined;
  const probes = results.filter(({ address, name }) => address === awaited || name === awaited);
  const errors = probes.flatMap(({ error }) => error?.replace(/\.$/, "") ?? []);
  if (errors.length === 0 || errors.length < probes.length) return describeWait(why);
  const tlsError = errors.find((error) => error.startsWith(TLS_FAILURE));
  if (tlsError !== undefined) return `${awaited} is reachable, but the handshake fails (${tlsError})`;
  // A name stands for itself if its lookup has failed.
  return why.type === "SilentUnderName" && why.address === why.name
    ? `${why.name} leads to no node (${errors[0]}); check DNS, and that the name also lists unready processes`
    : `${describeWait(why)} (last probe: ${errors[0]})`;
}

/** Completes "It waits because". */
export function describeWait(why: WhyWaiting): string {
  switch (why.type) {
    case "FounderSilent":
      return `all ${why.founderCount} initial members must answer, and ${why.address} has not`;
    case "AddressIsShared":
      return `${why.address} leads to several nodes; list one address per node, or a single name for all of them`;
    case "AddressLeadsElsewhere":
      return `${why.address} leads to the node that advertises ${why.advertised}; DNS is stale, or that address is wrong`;
    case "DifferentList":
      return `${why.address} has a different peer list or expected size`;
    case "SilentUnderName":
      return `every address of ${why.name} must answer, and ${why.address} has not; it may hold the only copy of ` +
        "the data, so do not delete it. If its release keeps crashing, change the image of the existing pods. Only if " +
        "its machine is gone for good, remove it from that name";
    case "ProposedFounderSilent":
      return `${why.address} may have started the cluster and no longer answers; if it is gone for good, restart this node`;
    case "TooFewNodes":
      return `${why.name} leads to ${why.count} of the ${why.expect} expected nodes` +
        (why.isDefault ? "; for a smaller cluster, set the expected size (--expect)" : "");
    case "DifferentName":
      return `${why.address} has a different peer list, or runs an older release`;
    case "NotFoundByFounder":
      return `${why.address} has not found this node at ${why.name} yet`;
    case "AdvertisedTwice":
      return `two nodes advertise ${why.address}`;
    case "FounderMetCluster":
      return `${why.address} has met an existing cluster; start that cluster. If it is another deployment that stale DNS ` +
        "led to, wait 30 seconds. Only if it is gone for good, stop all nodes and empty their data directories";
    case "AwaitsVisit":
      return "a cluster that has moved to other addresses may still contact this node";
    case "CallerSilent":
      return `${why.address} has dialed this node as a member, and must answer; if it is gone for good, restart this node`;
    case "NodeListedTwice":
      return "two listed addresses reach the same node";
    case "NotAFounder":
      return "the initial members are bootstrapping";
    case "ProposalsDiffer":
      return "the initial members do not all reach the same nodes yet";
    case "UnlistedCluster":
      return `${why.address} belongs to a cluster that does not go by the listed addresses. Either DNS is stale, or ` +
        `the list must name that cluster's members (${[...why.founders.values()].join(", ")})`;
    case "TwoClusters":
      return `${why.address} and ${why.other} belong to different clusters; stop the one that is wrong`;
    case "MayBeForeign":
      return `the cluster at ${why.address} does not find this node at ${why.name} yet, and may be another deployment`;
    case "OwnAddressUnknown":
      return "a cluster exists, but this node's own address is not certain: exactly one listed address must reach it, " +
        "or it must advertise an address that does";
    case "NoLeader":
      return "a cluster exists, but has no leader to add this node. " +
        (why.isEphemeral ? LOST_MAJORITY : `Run \`raftfold status\` on a member (${why.member}) for the next step`);
    case "LeaderObjects":
      return why.text;
    case "NotAddedYet":
      return `a cluster exists but has not added this node yet; its leader must use discovery and reach ${why.address}`;
  }
}

/** The waiting process receives this text, and shows it as its own reason. */
export function describeObjection(why: Objection): string {
  switch (why.type) {
    case "Outdated":
      return `this node ${describeGap(why.gap)}`;
    case "NotFoundUnderName":
      return `the leader does not find this node at ${why.name} yet`;
    case "Unreachable":
      return `the leader does not reach this node at ${why.address}`;
    case "AddressInUse":
      return `${why.address} is the address of node ${why.id}, which is running`;
    case "MemberMayHaveMoved": {
      const { address, id } = why;
      return `${address} is the address of node ${id} and now leads to this empty node, but node ${id} may have moved ` +
        `with its data. If its data is lost, run \`RAFT MEMBER REMOVE ${id}\` (in a program, \`changeMembers\`)` +
        (isStatic(address) ? "" : `, or start this node with --advertise ${address}`);
    }
  }
}

/** `results` are those of the last round of probes. */
export function startFailure(why: WhyStartFails, results: readonly ProbeResult[] = []): StartFailure {
  const probes = why.type === "JoinTimedOut" ? results.flatMap(describeFailedProbe) : [];
  return new StartFailure({
    type: why.type === "CannotSearch" ? "Transport" : "Identity",
    message: [describeFailure(why), ...new Set(probes)].join(" "),
  });
}

function describeFailedProbe({ address, error }: ProbeResult): readonly string[] {
  return error === undefined ? [] : [`The last probe of ${address} failed: ${error.replace(/\.$/, "")}.`];
}

function describeFailure(why: WhyStartFails): string {
  switch (why.type) {
    case "Misplaced":
    case "CannotSearch":
      return why.message;
    case "GaveWay":
      return `Cannot start: ${why.message}`;
    case "Outdated":
      return `Cannot start: the cluster at ${why.address} ${requiresAppVersion(why.gap)}`;
    case "JoinTimedOut":
      return why.isAppended
        ? `Node ${why.id} was appended to the list of a running cluster, but cannot join it: ` +
          `${describeWait(why.last)}. ` +
          "Check that the members reach this address and accept joining nodes."
        : `Node ${why.id} has lost its data, and cannot rejoin: ${describeWait(why.last)}. Start a majority of the ` +
          "other nodes. If their data is lost too, restore a backup, or empty all data directories to start afresh.";
  }
}

/** The words by which an operator, also the simulated one, knows that a node needs an empty data directory. */
export const LOST_ITS_DATA = "has lost its data, but its cluster still exists";
export const IN_SECOND_CLUSTER = "belongs to a second cluster";

export function describeOwnStop(
  id: NodeId,
  { reason: why, restarts }: { readonly reason: WhyStopped; readonly restarts?: boolean },
): string {
  switch (why.type) {
    case "LostData":
      return `Node ${id} ${LOST_ITS_DATA}: ` +
        (restarts ? "it now joins that cluster under a new id." : REPLACE_NODE_ADVICE);
    case "OldCopy":
      return `Node ${id} runs on an old copy of its data, from the time when it was the only voter: ${REPLACE_NODE_ADVICE}`;
    case "Copied":
      return `Node ${id} also runs at ${why.address}: the two processes have copies of one data directory, and each ` +
        "would serve on its own. If it is development data, exclude it from your image or repository, stop all " +
        "processes and delete every copy. To keep the data, leave it in one process, and start the others empty.";
    case "Outdated":
      return `Node ${id} was removed and cannot rejoin: the cluster ${requiresAppVersion(why.gap)}`;
    case "GivesWay":
      return `Node ${id} ${IN_SECOND_CLUSTER}, which holds no writes and gives way to the original cluster at ` +
        `${why.to}. Unless the node now joins that cluster by itself, it can do so only with an empty data directory.` +
        (why.acknowledged > 0
          ? ` Acknowledged requests that changed nothing here, and are discarded: ${why.acknowledged}.`
          : "");
    case "Readmitted":
      return `Node ${id} was removed, and its cluster has admitted it as node ${why.newId}.`;
  }
}

function requiresAppVersion({ actual, required }: VersionGap): string {
  return `requires application version ${required}, but \`appVersion\` is ${actual}. Upgrade the node.`;
}
