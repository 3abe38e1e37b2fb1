// Applies one input of the model checker to a host. `checked_host.ts` runs that host, and checks invariants after each step.
//
// An input is coarser than a message of the reducer, which keeps the state space small. A "timeout", for example, is as many
// ticks as it takes to campaign. Where a real host has a choice, such as how fast its clock runs, the input takes the one
// that is worst for safety. A "promise" is a follower's promise to a leaseholder not to vote for some time.
import * as O from "fp-ts/lib/Option.js";
import { proposeConfChange } from "../../../core/conf_change_bytes.ts";
import type { NodeId } from "../../../core/entry.ts";
import { isPromised, makesPromises } from "../../../core/lease.ts";
import { Log } from "../../../core/log.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { Violation } from "../../checks/invariants/mod.ts";
import { EMPTY_DISK, type Host } from "../../host/pure_host.ts";
import type { HostOutcome, HostRules, StepListener } from "./host_outcome.ts";
import type { Input } from "./input.ts";
import { CheckedHost, lostIn, startFromDisk } from "./checked_host.ts";

interface RunOptions {
  readonly interrupted?: boolean;
  readonly listener?: StepListener;
  /** Called when the node has started again. */
  readonly restarted?: (node: Node, outbox: Outbox) => void;
}

/**
 * Applies `input` to `host`. With `interrupted`, the host crashes right after the step: immediate messages are sent,
 * but pending writes are lost.
 */
export function runInput(host: Host, input: Input, rules: HostRules, options: RunOptions = {}): HostOutcome {
  const run = new InputRun(host, rules, options.listener, options.restarted);
  try {
    run.handle(input);
    if (options.interrupted) run.restart();
    else run.settle();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    run.violation = error;
  }
  return run.outcome();
}

/** The rate of the slowest clock that leases tolerate, relative to the fastest. */
const SLOWEST_RATE = 0.9;

/** Translates an input of the model checker into the messages that a real host would give its reducer. */
class InputRun extends CheckedHost {
  handle(input: Input): void {
    switch (input.type) {
      case "deliver":
        return this.#deliver(input.message);
      case "timeout":
        return this.#timeout();
      case "idle":
        return this.#idle();
      case "time":
        return this.#passTime();
      case "corrupt":
        return this.step({ type: "OwnStatus", ...this.host.node.election.status, corrupt: true });
      case "lose":
        return this.#loseLastEntry();
      case "crash":
        return this.restart();
      case "flush":
        return this.flush();
      case "apply":
        return this.apply(1);
      case "beat":
        return this.step({ type: "Beat" });
      case "checkQuorum":
        return this.step({ type: "CheckQuorum" });
      case "leaderTimeout":
        return this.#leaderTimeout();
      case "propose":
        return this.step({ type: "Propose", ticket: input.number, entries: [input.proposal] });
      case "change":
        return this.step({ type: "Propose", ticket: input.number, entries: [proposeConfChange(input.change)] });
      case "snapshot":
        return this.snapshot();
      case "read":
        return this.#read(input.number);
      case "transfer":
        return this.step({ type: "TransferLeader", ticket: 0, transferee: input.to });
      case "closed":
        return this.#reportClosed();
      case "leaseUse": {
        const { status } = this.host.node.election;
        return this.step({ type: "OwnStatus", ...status, waivesLease: !status.waivesLease });
      }
      case "promiseKind":
        return this.#switchPromiseKind();
      case "reset":
        return this.#disconnect(input.leader === this.host.id ? input.follower : input.leader);
      case "unreachable":
        return this.step({ type: "Unreachable", peer: input.peer });
    }
  }

  #deliver(message: PeerMessage): void {
    if (message.type === "HeartbeatResponse" && this.host.node.role === "leader") this.#reportPromiseOf(message.from);
    // The worst case for a lease is that ticks outrun time, so that only the node's promise still stops its vote. The ticks
    // can always come first, because a request that the node would ignore without them equals one that is never delivered.
    const isVoteRequest = message.type === "RequestVote" || message.type === "RequestPreVote";
    const { election: { early }, lead, options } = this.host.node;
    // A node that has forgotten its leader needs no ticks, and they would end its early election or start a campaign.
    const mayCampaign = O.isNone(lead) && (early !== undefined || this.rules.hasLongTimeout);
    if (isVoteRequest && makesPromises(options) && !mayCampaign) this.#idle();
    this.step(message);
  }

  #reportClosed(): void {
    const { lead, role } = this.host.node;
    if (role === "follower" && O.isSome(lead)) this.#disconnect(lead.value);
  }

  #disconnect(peer: NodeId): void {
    this.step({ type: "PeerStatus", peer, healthy: false, priority: 0, promiseMs: 0, connected: false });
    // The worst case for a short promise is that the peer is back while older messages are still in flight.
    if (this.rules.hasShortPromises) this.#reportPromiseOf(peer);
  }

  #reportPromiseOf(peer: NodeId): void {
    const { promiseMs = 0 } = this.rules.settings[peer - 1] ?? {};
    if (promiseMs > 0) this.step({ type: "PeerStatus", peer, healthy: true, priority: 0, promiseMs });
  }

  #switchPromiseKind(): void {
    const { configuration: { members }, election: { status }, id } = this.host.node;
    for (const peer of members) if (peer !== id) this.#reportPromiseOf(peer);
    this.step({ type: "OwnStatus", ...status, leaseEndsOnDisconnect: !status.leaseEndsOnDisconnect });
    if (this.rules.hasLongTimeout) this.reportLongTimeout();
  }

  /** Reads under the lease if there is one. Otherwise the read's round may start one. */
  #read(ticket: number): void {
    if (makesPromises(this.host.node.options) && this.host.node.role === "leader") {
      this.step({ type: "LeaseRead", ticket, elapsedMs: 0 });
      if (this.reads.length > 0) return;
      this.step({ type: "TimeElapsed", ms: 0, suspendedMs: 0 });
    }
    this.step({ type: "ReadIndex", ticket, context: Uint8Array.of(ticket) });
  }

  /** The worst case for a lease: promises start as early as possible, and the leader's clock is the slowest. */
  #passTime(): void {
    const { options, role } = this.host.node;
    if (!makesPromises(options)) return;
    const ms = Math.min(...this.rules.settings.map(({ promiseMs }) => promiseMs || Infinity));
    this.step({ type: "TimeElapsed", ms: 0, suspendedMs: 0 });
    this.step({ type: "TimeElapsed", ms: role === "leader" ? SLOWEST_RATE * ms : ms, suspendedMs: 0 });
  }

  /** Repairs the log as the storage does: a new term makes the leader forget what the node has acknowledged. */
  #loseLastEntry(): void {
    const { disk: { hardState, log, snapshot }, node: { election } } = this.host;
    if (hardState === null || log.lastIndex <= (snapshot?.index ?? 0)) return;
    const disk = {
      hardState: { term: hardState.term + 1, vote: O.none, commit: Math.min(hardState.commit, log.lastIndex - 1) },
      log: Log.of(log.snapshot, log.slice(log.first, log.lastIndex - 1)),
      snapshot,
    };
    this.host = { ...this.host, disk };
    this.restart([...lostIn(election), log.last]);
  }

  #timeout(): void {
    const { options: { electionTick }, term, role } = this.host.node;
    if (role === "leader") return; // the `beat` and `checkQuorum` inputs cover a leader's ticks
    if (isPromised(this.host.node)) return; // ticks alone start no campaign
    for (let tick = 0; tick < 2 * electionTick; tick++) {
      this.step({ type: "Tick", random: 0 });
      const node: Node = this.host.node;
      // Stop ticking as soon as the node campaigns.
      if (node.term !== term || node.role !== role || node.electionElapsed === 0) return;
    }
  }

  /** Lets an election timeout pass on a leader. Its snapshots in flight fail. */
  #leaderTimeout(): void {
    const { node } = this.host;
    if (node.role !== "leader") return;
    const waiting = node.configuration.members.filter((_, i) => node.own.progress[i].state === "snapshot");
    for (const peer of waiting) this.step({ type: "SnapshotStatus", peer, arrived: false });
    for (let tick = 0; tick < node.options.electionTick; tick++) this.step({ type: "Tick", random: 0 });
  }

  /** Lets an election timeout pass without a campaign, so that the node no longer counts on its leader. */
  #idle(): void {
    const { options: { electionTick, checkQuorum }, role } = this.host.node;
    if (!checkQuorum || role === "leader") return;
    while (this.host.node.electionElapsed < electionTick) {
      const { electionElapsed } = this.host.node;
      this.step({ type: "Tick", random: 1 - 1 / (2 * electionTick) });
      if (this.host.node.electionElapsed <= electionElapsed) return;
    }
  }
}

export function initialHost(id: NodeId, rules: HostRules): Host {
  const [host] = startFromDisk(id, EMPTY_DISK, rules);
  return rules.hasShortPromises ? runInput(host, { type: "promiseKind" }, rules).host : host;
}
