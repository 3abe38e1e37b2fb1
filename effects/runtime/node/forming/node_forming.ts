// Runs the forming state machine (`core/forming`) in a running node. That machine decides when the founders may elect a
// leader, which processes join or leave, and whether this node must give way to another cluster. This file decides
// nothing: it reports events, and carries out the resulting actions. `discovery.ts` and `start_over.ts` do the same
// before the node runs.
//
// docs/maintainers/forming.md defines the terms.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Action, Exclusion, FormingStep } from "../../../../core/forming/action.ts";
import { ownExpect, waitOf } from "../../../../core/forming/ephemeral.ts";
import { missesFounders } from "../../../../core/forming/founders.ts";
import type { Profile } from "../../../../core/forming/handshake.ts";
import type { NodeEvent } from "../../../../core/forming/observation.ts";
import { ownPresence } from "../../../../core/forming/presence.ts";
import { answered, type Probe, type ProbeResult } from "../../../../core/forming/probe.ts";
import { isAtRest, isOwnCluster } from "../../../../core/forming/running.ts";
import { LISTEN_MS } from "../../../../core/forming/start.ts";
import type { Forming, Running } from "../../../../core/forming/state.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import { watchesList } from "../../../../core/forming/survey.ts";
import { ownAddress, sharedName } from "../../../../core/forming/view.ts";
import type { Logger, LogLevel } from "../../../base/logging/logger.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import type { Address } from "../../storage/storage.ts";
import type { Status } from "../contract/raft_node.ts";
import type { Connections } from "../leadership/connections.ts";
import type { HandshakeObserver } from "../peers/admission.ts";
import type { RecordUpdates } from "../peers/record_updates.ts";
import { withStored } from "../state/metadata.ts";
import { answerProbe, Prober } from "./discovery_probe.ts";
import { describeMemberWait } from "./member_waits.ts";
import type { Membership } from "./membership.ts";
import { NodeView, type NodeViewParts } from "./node_view.ts";
import { describeObjection, describeOwnStop } from "./wording.ts";
import {
  type ActionOf,
  addDiscovered,
  type MemberActionParts,
  reconfigureVoters,
  removeMember,
} from "./member_actions.ts";

interface NodeFormingParts extends NodeViewParts, MemberActionParts {
  readonly connections: Connections;
  readonly membership: Pick<Membership<unknown>, "addDiscovered" | "change" | "isPromotable" | "reconfigure">;
  readonly recordUpdates: Pick<RecordUpdates, "noteJoiner">;
}

/** The interval between `Tick` events in an ordinary member, whose rules need no finer resolution. */
const CALM_TICK_MS = 200;

/** Longer than a survey takes if it must wait for a dead address. */
const LEADER_REPORT_MS = 7_000;

/** A wait that lasts this long is logged as an error. */
export const LONG_WAIT_MS = 30_000;

/** The founders of a healthy cluster meet sooner than this. */
const FOUNDING_WAIT_MS = 5_000;

const DEPARTURES: Readonly<Record<Exclude<ActionOf<"Close">["outcome"], "Stays">, readonly [LogLevel, string]>> = {
  Left: ["info", "This process has left its cluster."],
  LastVoter: ["info", "This process is the last voter, and closes without leaving. Its directory holds the state."],
  TimedOut: [
    "error",
    "This process closes without knowing that it has left. If the others then lack a majority, start it again with its data.",
  ],
};

export class NodeForming implements HandshakeObserver {
  readonly view: NodeView;
  /** Whether the node has stopped so that its process can start again and join a cluster. */
  restarts = false;
  readonly #parts: NodeFormingParts;
  readonly #firstActions: readonly Action[];
  readonly #prober: Prober;
  readonly #limitedLogger: Logger;
  #state: Forming;
  /** The last state before the node stopped. */
  #running: Running | undefined;
  #tickedAt: number | undefined;
  /** When a peer last answered a survey with a leader. */
  #leaderReportedAt = -Infinity;
  /** When a process last asked to join or leave. */
  #requestedAt = -Infinity;
  #listensUntil = 0;
  /** The ticks before this node may campaign. */
  #earlyTicks = 0;
  /** What was last logged as awaited, and when to log it again as an error. */
  #wait = { waitsFor: "", dueAt: 0 };
  /** The actions in flight. Forming repeats an action until it has had its effect, so repeats are dropped meanwhile. */
  readonly #inFlight = new Set<string>();
  #allowClose: () => void = () => {};
  readonly #mayClose = new Promise<void>((resolve) => this.#allowClose = resolve);

  constructor(parts: NodeFormingParts, [state, actions]: FormingStep) {
    this.#parts = parts;
    this.view = new NodeView(parts);
    this.#prober = new Prober(parts.clock);
    this.#limitedLogger = limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 });
    this.#state = state;
    if (state.phase === "Running") this.#running = state;
    this.#firstActions = actions;
    parts.cluster.observer = this;
    parts.signal.addEventListener("abort", () => this.#allowClose());
  }

  get address(): Address | undefined {
    return this.#running && O.toUndefined(ownAddress(this.#running, this.view.refreshed()));
  }

  get ephemeralExpect(): number {
    return this.#running?.config.isEphemeral ? ownExpect(this.#running, this.view) : 0;
  }

  /** Whether this node waits for the other founders. */
  get isFounding(): boolean {
    return this.#running?.stage.type === "Founding";
  }

  /** Whether another member has asked to be removed. */
  isLeaving(id: NodeId): boolean {
    return this.#running?.leavers.has(id) === true || this.#parts.cluster.presenceOf(id)?.isLeaving === true;
  }

  /** Whether a member is disconnected, the members are changing, or a process has asked for a change since `at`. */
  isUnsettledSince(at: number): boolean {
    const { isChangingMembers, members } = this.view.refreshed();
    return this.#requestedAt >= at || isChangingMembers ||
      members.some(({ id, isConnected }) => !isConnected || this.isLeaving(id));
  }

  declarationTo(id: NodeId): Pick<Profile, "missesFounders" | "presence" | "roster"> {
    const { roster } = this.view;
    const hasLeft = this.#parts.cluster.presenceOf(id)?.isLeaving && !roster.members.includes(id);
    return {
      ...this.#running?.config.isEphemeral && { presence: ownPresence(this.#running, this.view) },
      ...hasLeft && { roster },
      ...this.#running && missesFounders(this.#running, this.view.refreshed()) && { missesFounders: true },
    };
  }

  /** Undefined in an ordinary member. */
  get status(): Status["forming"] {
    if (this.#running === undefined) return undefined;
    const wait = waitOf(this.#running, this.view.refreshed());
    if (O.isNone(wait)) return undefined;
    const mayLackMajority = this.whyLeaderless === "Unknown";
    return { state: this.#running.stage.type, waitsFor: describeMemberWait(wait.value, mayLackMajority) };
  }

  /** Why this node has no leader, if that is not the cluster's fault. Its list of members may then be outdated. */
  get whyLeaderless(): "AwaitsLog" | "LeaderElsewhere" | "Unknown" {
    const { clock, identity, system } = this.#parts;
    if (clock.now() - this.#leaderReportedAt < LEADER_REPORT_MS) return "LeaderElsewhere";
    const hasLeft = this.view.isRemoved || this.#running?.stage.type === "Rejoining";
    const awaitsLog = !system.addresses.has(identity.id) && !hasLeft && !this.#state.config.isAddedByOperator;
    return awaitsLog ? "AwaitsLog" : "Unknown";
  }

  /** For how much longer listening may keep this founder from leading. That time does not count against a request. */
  get delayMs(): number {
    const { clock, connections, settings } = this.#parts;
    if (this.#running?.stage.type !== "Listening") return 0;
    const remainingMs = Math.max(1, Math.ceil(this.#listensUntil - clock.now()));
    return connections.areWatched || settings.electionMs < LISTEN_MS ? remainingMs : 0;
  }

  /** Call once the transport is open. */
  begin(): void {
    for (const action of this.#firstActions) this.#run(action);
    this.peerChanged();
  }

  /** Whether the reducer may see another tick. Until it may campaign, its election timer stops just short of expiring. */
  admitsTick(): boolean {
    const { connections, engine } = this.#parts;
    return connections.mayCampaign || ++this.#earlyTicks < engine.node.options.electionTick;
  }

  // ---- Events ----

  observe(event: NodeEvent): readonly Action[] {
    if (this.#parts.signal.aborted) return [];
    const [state, actions] = stepForming(this.#state, { type: "InNode", event, view: this.view.refreshed() });
    this.#state = state;
    if (state.phase === "Running") this.#running = state;
    for (const action of actions) this.#run(action);
    return actions;
  }

  /** Lets a founder proceed without waiting for the next tick. The transport completes a handshake first. */
  peerChanged(): void {
    if (!this.isFounding) return;
    this.#parts.clock.soon(() => {
      this.observe({ type: "Tick", elapsedMs: 0 });
      if (!this.#parts.signal.aborted) this.#parts.cluster.sendProfiles();
    });
  }

  /** Call on every tick, with the time that excludes pauses. A node `isActive` about once a second, or more often. */
  tick(awakeMs: number, isActive: boolean): void {
    const state = this.#state;
    const isChangeDue = this.#isChangeDue();
    if (!isActive && !isChangeDue && state.phase === "Running" && isAtRest(state)) return;

    const elapsedMs = awakeMs - (this.#tickedAt ?? awakeMs);
    const isCalm = !state.config.isEphemeral && !(state.phase === "Running" && watchesList(state));
    if (this.#tickedAt !== undefined && elapsedMs < CALM_TICK_MS && isCalm && !isChangeDue) return;

    this.#tickedAt = awakeMs;
    this.observe({ type: "Tick", elapsedMs });
    this.#logWait(awakeMs);
  }

  /** Whether the wanted voters may change at any moment: a learner waits, a member leaves, or this node comes of age. */
  #isChangeDue(): boolean {
    const { cluster, system: { cluster: { ephemeral, promised } } } = this.#parts;
    if (promised.size > 0) return true;
    if (ephemeral === undefined || this.#running === undefined) return false;
    return ownPresence(this.#running, this.view).isYoung ||
      this.view.roster.members.some((id) => cluster.presenceOf(id)?.isLeaving);
  }

  /** Returns the encoded answer to a probe. */
  probed(payload: string): string {
    return answerProbe(payload, (contact) => {
      if (contact.type === "Probed" && O.isSome(contact.request)) this.#requestedAt = this.#parts.clock.now();
      return this.observe(contact);
    });
  }

  /** Reports a long time without a leader. Returns why the program must close, if it must. */
  outage(refusal: Option<"Outdated" | "WrongData">): Exclusion | undefined {
    return this.observe({ type: "Outage", refusal }).find((action) => action.type === "Exclude")?.cause;
  }

  /** Reports a graceful shutdown. Returns a promise if the shutdown must wait. */
  closing(): Promise<void> | undefined {
    const actions = this.observe({ type: "Closing" });
    if (this.#state.config.isEphemeral) this.#parts.cluster.sendProfiles();
    return this.#state.phase !== "Running" || actions.some(({ type }) => type === "Close") ? undefined : this.#mayClose;
  }

  #logWait(now: number): void {
    const { state = "", waitsFor = "" } = this.status ?? {};
    const isNew = waitsFor !== this.#wait.waitsFor;
    if (!isNew && now < this.#wait.dueAt) return;
    this.#wait = { waitsFor, dueAt: now + (isNew && this.isFounding ? FOUNDING_WAIT_MS : LONG_WAIT_MS) };
    if (waitsFor !== "") {
      this.#parts.logger.log(isNew ? "info" : "error", `This process waits for ${waitsFor}.`, { state });
    }
  }

  // ---- Actions ----

  #run(action: Action): void {
    const { clock, cluster, connections, engine, identity, journal, logger, network, signal } = this.#parts;
    switch (action.type) {
      case "Store":
        cluster.local.save(withStored(cluster.local.metadata, action.stored));
        if (action.stored.isEstablished) cluster.sendProfiles();
        return;
      case "StoreGaveWay": {
        const gaveWay = { ...action.gaveWay, message: describeOwnStop(identity.id, action) };
        return this.#run({ type: "Store", stored: { gaveWay, contacts: action.contacts } });
      }
      case "Listen":
        this.#listensUntil = clock.now() + action.ms;
        return signal.addEventListener("abort", clock.after(action.ms, () => this.observe({ type: "Listened" })));
      case "RememberFounders":
        return cluster.rememberFounders();
      case "AllowCampaign":
        connections.mayCampaign = true;
        return engine.wake();
      case "Survey": {
        const { name, payload } = action.probe;
        // A request must not wait behind an earlier survey of an address that never answers.
        const isRequest = payload !== undefined && "incarnation" in payload;
        return this.#once(`survey ${name} ${isRequest}`, () => this.#survey(action.probe));
      }
      case "Verify":
        return this.#once("verify", async () => {
          const results = await this.#probe(action.names.map((name) => ({ name })));
          this.observe({ type: "Verified", request: action.request, results });
        });
      case "HoldVersions":
        return this.#parts.recordUpdates.noteJoiner(action.request);
      case "Reconfigure":
        return this.#once("reconfigure", () => reconfigureVoters(this.#parts, action));
      case "Add":
        return this.#once("change", () => addDiscovered(this.#parts, action));
      case "Remove":
        return this.#once("change", () => removeMember(this.#parts, action));
      case "Announce":
        return network.announced(action.id, action.address);
      case "ReportObjection":
        return logger.log("warn", "An empty node cannot join yet.", {
          address: action.address,
          reason: describeObjection(action.reason),
        });
      case "ReportEmpty":
        return journal.recordOngoing({ type: "Empty", peer: action.id });
      case "RaiseAlarm": {
        const { address, clusterId } = action;
        const what = `a different cluster (${clusterId}) answers at ${address}, and the two clusters share no writes`;
        return journal.raise({ type: "Alert", peer: identity.id, code: "OtherCluster", what });
      }
      case "Close":
        if (action.outcome !== "Stays") logger.log(...DEPARTURES[action.outcome], { id: identity.id });
        return this.#allowClose();
      case "Stop":
        this.restarts = action.restarts;
        return engine.stop({ type: "Failed", message: describeOwnStop(identity.id, action) });
      default: // `Answer` and `Exclude` go to the caller, and the other actions precede the node
        return;
    }
  }

  /** Starts `work`, unless earlier work with the same `key` is still in flight. */
  #once(key: string, work: () => Promise<void>): void {
    if (this.#inFlight.has(key)) return;
    this.#inFlight.add(key);
    void work().finally(() => this.#inFlight.delete(key));
  }

  async #survey(probe: Probe): Promise<void> {
    const results = await this.#probe([probe]);
    const hasLeader = answered(results).some((result) =>
      isOwnCluster(this.view, result) && result.answer.leader !== null
    );
    if (hasLeader) this.#leaderReportedAt = this.#parts.clock.now();
    this.#reportFailedLookup(results);
    this.observe({ type: "Surveyed", name: probe.name, results });
  }

  /** The members stay connected without their shared name, so nothing else would show that no replacement can find them. */
  #reportFailedLookup(results: readonly ProbeResult[]): void {
    if (!this.#running?.config.isEphemeral || this.#parts.signal.aborted) return;
    const name = sharedName(this.#running, this.view);
    const failed = results.find(({ address }) => address === name);
    if (failed?.error === undefined) return;
    this.#limitedLogger.log("warn", "Cannot resolve the name through which new processes join. Check DNS.", {
      name: failed.name,
      error: failed.error,
    });
  }

  async #probe(probes: readonly Probe[]): Promise<readonly ProbeResult[]> {
    const { transport } = this.#parts.network;
    if (transport === null) return [];
    return (await Promise.all(probes.map((probe) => this.#prober.probeAll(transport, probe).catch(() => [])))).flat();
  }
}
