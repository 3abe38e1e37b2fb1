// Canonical keys for hosts. They omit state that cannot affect future behavior, such as tick counters.
import * as O from "fp-ts/lib/Option.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import { NO_INFLIGHTS } from "../../../core/inflights.ts";
import { asksForShortPromises, makesPromises } from "../../../core/lease.ts";
import type { Leader, Leadership, Node } from "../../../core/node.ts";
import type { Options } from "../../../core/options.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Progress } from "../../../core/progress.ts";
import type { Host } from "../../host/pure_host.ts";
import { canonical, memoizedCanonical } from "./canonical.ts";

/** The initial configuration: voters 1 to `nodes`. */
export function initialConfiguration(nodes: number): ConfigurationIds {
  return { ...NO_MEMBERS, voters: Array.from({ length: nodes }, (_, i) => i + 1) };
}

/** A key that is equal for hosts with the same future behavior. */
export function hostKey({ id, node, disk, queue, machine, pending }: Host): string {
  const writes = queue.map((persist) => persistKey(id, persist));
  return [id, nodeKey(node), memoizedCanonical(disk), writes, memoizedCanonical(machine), canonical(pending)].join(" ");
}

// Messages to peers are released together after the write, so their order is irrelevant.
function persistKey(id: NodeId, { then, ...rest }: Persist): string {
  const toSelf = then.filter((message) => message.type === "Persisted" || message.to === id);
  const others = then.filter((message) => !toSelf.includes(message)).map(canonical).sort();
  return `${canonical(rest)} then ${canonical(toSelf)} ${others}`;
}

function nodeKey(node: Node): string {
  const { options: _, configuration, ...rest } = node; // options never change
  return memoizedCanonical(configuration) + canonical(rest);
}

/**
 * Whether the search needs the `idle` input, after which a follower no longer ignores candidates. With promises it does not,
 * because `run_input.ts` applies that input before every vote request.
 */
export function needsIdleAction(options: Options): boolean {
  return options.checkQuorum && !makesPromises(options);
}

/**
 * Resets tick counters and counters without a limit. This is sound because timeouts are explicit actions and an
 * unlimited counter never affects a decision.
 */
export function normalizeCounters(node: Node): Node {
  const { options } = node;
  const expired = needsIdleAction(options) && node.electionElapsed >= options.electionTick;
  const electionElapsed = node.role !== "leader" && expired ? options.electionTick : 0;
  const timeout = electionElapsed > 0 ? node.timeout : O.none;
  // A peer is reported again whenever the report matters. With short promises, that would count as a reconnection.
  const keepsPeers = node.election.peers.length === 0 || asksForShortPromises(node);
  const election = keepsPeers ? node.election : { ...node.election, peers: [] };
  return node.role === "leader"
    ? { ...node, electionElapsed, timeout, election, own: normalizeLeadership(node) }
    : { ...node, electionElapsed, timeout, election };
}

function normalizeLeadership({ heldReads, options, own: leadership }: Leader): Leadership {
  const { lease, progress, reads, uncommittedSize } = leadership;
  // Each read notes the time of its own round, so a note for a read that nobody has requested is redundant.
  const requested = reads.confirmed + reads.pending.length + heldReads.length;
  return {
    ...leadership,
    heartbeatElapsed: 0,
    lease: { ...lease, rounds: lease.rounds.filter(({ position }) => position <= requested) },
    uncommittedSize: options.maxUncommittedSize === Infinity ? 0 : uncommittedSize,
    progress: hasUnlimitedWindow(options) ? progress.map(withoutInflights) : progress,
  };
}

// No exploration can fill the default in-flight window.
function hasUnlimitedWindow({ maxInflightMsgs, maxInflightBytes }: Options): boolean {
  return maxInflightMsgs >= 256 && maxInflightBytes === Infinity;
}

function withoutInflights(progress: Progress): Progress {
  return progress.state === "replicate" && progress.inflights.count > 0
    ? { ...progress, inflights: NO_INFLIGHTS }
    : progress;
}
