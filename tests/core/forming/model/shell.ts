// The model's shell: feeds observations to the real `stepForming`, carries out its actions, and checks the safety
// invariants on the way. One instance makes one move on its own copy of the world.
import * as O from "fp-ts/lib/Option.js";
import type { Action, Departure, MoveAside, Reconfigure } from "../../../../core/forming/action.ts";
import { isPartOf, isSame } from "../../../../core/forming/addresses.ts";
import type { Contact, NodeEvent, Observation } from "../../../../core/forming/observation.ts";
import type { View } from "../../../../core/forming/node_view.ts";
import type { ClusterSummary, Probe, ProbeResult } from "../../../../core/forming/probe.ts";
import { listedFounders } from "../../../../core/forming/search.ts";
import { LISTEN_MS } from "../../../../core/forming/start.ts";
import { type Forming, idle } from "../../../../core/forming/state.ts";
import type { Config, Place } from "../../../../core/forming/config.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import { BeyondLimit, mayBlockLeaver, NO_FAULTS } from "./limits.ts";
import {
  addressOf,
  areConnected,
  check,
  type Disk,
  expectIn,
  hasQuorum,
  isFormer,
  isYoung,
  lengthOf,
  type Log,
  type Member,
  memberIn,
  membersOf,
  nameOf,
  type Process,
  reaches,
  refusal,
  rosterOf,
  runs,
  SHARED_NAME,
  stageOf,
  unusedIncarnation,
  viewOf,
  type World,
} from "./world.ts";

/** The actions that outlast a kill. A kill after any other action equals one after the previous of these. */
const DURABLE: readonly Action["type"][] = [
  "Store",
  "StoreGaveWay",
  "Identify",
  "RememberFounders",
  "RaiseTerm",
  "StartOver",
  "Add",
  "Remove",
  "Reconfigure",
];

/** Far more changes of members, and rounds of handshakes and elections, than any recovery needs. */
const MAX_REPEATS = 60;

/** Long enough for ephemeral founders to propose, and shorter than the deadline of any start. */
const SEARCH_MS = 1_500;

/** A fault in the middle of a move. */
export interface Interruption {
  /** The process that carries out the durable action with this number is killed right after it. */
  readonly killAfter?: number;
  /** Whether only the leader learns that its last change of members is committed. */
  readonly hidesCommit?: true;
}

/** Clears the fields that cannot affect a decision here, so that states which differ only in them are visited once. */
function reduced(state: Forming): Forming {
  if (state.phase === "Idle") return state;
  // Who has found whom matters only under a shared name.
  const isShared = state.config.seeds[0] === SHARED_NAME;
  if (state.phase !== "Running") {
    const request = state.members.length > 0
      ? state.request
      : { incarnation: state.request.incarnation, address: null };
    return {
      ...state,
      request,
      found: isShared ? state.found : [],
      isAppended: false,
      waitedMs: 0,
      unconfirmed: [],
      members: state.members.toSorted(),
    };
  }
  const { extraAddresses, rivals, stage } = state;
  return {
    ...state,
    joiners: isShared && state.joiners.get(SHARED_NAME)?.length ? state.joiners : NONE,
    // Every timer may fire at any time, so the remaining durations do not matter.
    hasNewProber: false,
    sinceSurveyMs: 0,
    listVacantMs: Math.sign(state.listVacantMs),
    membersBySeed: NONE,
    silences: NONE,
    stage: stage.type === "Settling"
      ? { ...stage, voterMs: 0 }
      : stage.type === "Leaving"
      ? { ...stage, remainingMs: 15_000, transferMs: 0 }
      : stage,
    // The shared name leads to every process anyway.
    extraAddresses: isShared || extraAddresses.size === 0
      ? NONE
      : new Map([...extraAddresses.keys()].map((address) => [address, 1])),
    rivals: rivals.size === 0 ? NONE : new Map(
      [...rivals].map(([id, { standing }]) => [id, { ...ANY_RIVAL, standing: O.map(withoutMet)(standing) }]),
    ),
    // Objections are only text, and the log remembers every removed id.
    objections: NONE,
    highestRemovedId: 0,
  };
}

const ANY_RIVAL = { address: "", ageMs: 60_000, remainingMs: 1 };

/** Only the `met` of a fresh answer is read. */
const withoutMet = (standing: ClusterSummary): ClusterSummary => ({ ...standing, met: [] });

const NONE: ReadonlyMap<never, never> = new Map<never, never>();

export class Shell {
  readonly world: World;
  /** The number of durable actions so far. */
  durableCount = 0;
  /** Whether a timer has expired on a process that was only slow, which counts as a fault. */
  wasSlow = false;
  hasChangedMembers = false;
  /** Whether the faults have excused a process from leaving. */
  wasBlocked = false;
  readonly #processes: Process[];
  readonly #indexes: readonly number[];
  /** Whether Raft or the handshakes may have something new to do. */
  #isDirty = false;
  #views: View[] = [];

  constructor(readonly configs: readonly Config[], world: World, readonly interruption: Interruption = {}) {
    this.#processes = [...world.processes];
    this.#indexes = configs.map((_, i) => i);
    this.world = { ...world, processes: this.#processes };
  }

  // ---- Moves ----

  start(i: number, isRepeated = false): void {
    this.update(i, { state: idle(this.configs[i]) });
    this.#step(i, { type: "Started", place: O.fromNullable(this.#disk(i).place), isRepeated });
  }

  round(i: number): void {
    const results = this.#processes[i].round!.probes.flatMap((probe) => this.#probe(i, probe));
    if (this.#processes[i].round === undefined) return;
    const isWarned = results.some(({ answer }) => answer?.standing !== undefined) || undefined;
    this.#step(i, { type: "Round", results, waitedMs: SEARCH_MS });
    if (runs(this.#processes[i]) && !this.#disk(i).stored.sawCluster) this.update(i, { isWarned });
  }

  observe(i: number, event: NodeEvent, uptimeMs = 0): readonly Action[] {
    const { knowsRemoval, state, successor } = this.#processes[i];
    const mayRejoin = state?.phase === "Running" && (knowsRemoval || state.stage.type === "Rejoining");
    if (mayRejoin && state.config.isEphemeral && !successor) {
      this.update(i, { successor: unusedIncarnation(this.world, i) });
    }
    if (!runs(this.#processes[i])) return [];
    const view = this.#views[i] ??= viewOf(this.world, i);
    return this.#step(i, { type: "InNode", event, view: uptimeMs > 0 ? { ...view, uptimeMs } : view });
  }

  /** The survey's timer fires. With `elapsedMs`, so do the others. */
  tick(i: number, elapsedMs: number): void {
    const { state } = this.#processes[i];
    if (state?.phase !== "Running") return;
    this.#processes[i] = { ...this.#processes[i], state: { ...state, sinceSurveyMs: Infinity } };
    this.#isDirty ||= elapsedMs > 0 && state.extraAddresses.size + state.rivals.size > 0;
    for (const j of state.stage.type === "Leaving" ? this.#peersOf(i) : []) {
      this.observe(i, { type: "Declared", roster: O.some(rosterOf(this.#disk(j))) });
    }
    this.observe(i, { type: "Tick", elapsedMs }, elapsedMs);
    if (elapsedMs === 0 || !this.configs[i].isProgram || this.#processes[i].leader !== undefined) return;
    this.observe(i, { type: "Outage", refusal: this.isRefused(i) ? O.some("WrongData") : O.none });
  }

  /** Members that no longer dial the address get the time for which the founder listens, and no more. */
  listen(i: number): void {
    for (const j of this.#watchersOf(i)) this.observe(j, { type: "Tick", elapsedMs: LISTEN_MS });
    this.observe(i, { type: "Listened" });
  }

  /** Records an injected fault for `limits.ts`. */
  count(kind: keyof typeof NO_FAULTS): void {
    if (kind === "interrupted" && expectIn(this.configs) === Infinity) return;
    this.world.faults = { ...this.world.faults, [kind]: this.world.faults[kind] + 1 };
  }

  /** The leader's heartbeat reports the commit. Without a leader, any peer's `CommitNotice` does. */
  learnCommit(i: number): void {
    const { pending } = this.#disk(i);
    if (pending && this.#peersOf(i).some((j) => (this.#disk(j).log?.index ?? 0) >= pending.index)) {
      this.#write(i, { log: pending, pending: undefined });
    }
  }

  takeOver(i: number): void {
    const { leader } = this.#processes[i];
    for (const j of this.#indexes) if (this.#processes[j].leader === leader) this.update(j, { leader: i });
  }

  kill(i: number, more: Partial<Process> = {}): void {
    const { disk, isIsolated } = this.#processes[i];
    this.#processes[i] = { disk, isIsolated };
    this.update(i, more);
  }

  wipe(i: number): void {
    this.kill(i, { disk: { incarnation: "", stored: {} } });
    this.#write(i, { incarnation: unusedIncarnation(this.world, i) });
  }

  /** Commits a change of the log that process `i` leads, on every process that follows it. */
  commit(i: number, change: Partial<Log>): void {
    const { copy, log: before } = this.#disk(i);
    if (copy) throw new BeyondLimit("oldCopy");
    const log = { ...before!, ...change };
    this.world.clusters = this.world.clusters.with(log.cluster - 1, log);
    const isHidden = this.interruption.hidesCommit && log.index > before!.index;
    for (const j of this.#indexes.filter((j) => this.#processes[j].leader === i)) {
      this.#write(j, isHidden && j !== i ? { log: before, pending: log } : { log, pending: undefined });
    }
  }

  update(i: number, change: Partial<Process>): void {
    this.#processes[i] = { ...this.#processes[i], ...change };
    this.#isDirty = true;
    this.#views = [];
  }

  isRefused(i: number): boolean {
    return runs(this.#processes[i]) &&
      this.#processes.some((peer, j) =>
        runs(peer) && reaches(this.world, i, j) && refusal(peer.disk, this.#disk(i)) === "WrongData"
      );
  }

  /** Runs the handshakes and Raft until nothing changes. A sole voter does not wait for a handshake. */
  settle(): World {
    for (let round = 0; this.#isDirty; round++) {
      check(round < MAX_REPEATS, "recovery", "handshakes and elections never end");
      this.#isDirty = false;
      for (const i of this.#indexes) {
        if (runs(this.#processes[i]) && membersOf(this.#disk(i)).length === 1) this.#elect(i);
      }
      for (const i of this.#indexes) for (const j of this.#indexes) if (this.#dials(i, j)) this.#handshake(i, j);
      for (const i of this.#indexes) if (stageOf(this.#processes[i]) === "Founding") this.#notify(i);
      for (const i of this.#indexes) if (!this.#keepsLeader(i)) this.update(i, { leader: undefined });
      for (const i of this.#indexes.toSorted((a, b) => lengthOf(this.#disk(b)) - lengthOf(this.#disk(a)))) {
        this.#elect(i);
        if (this.#processes[i].leader === i) this.#replicate(i);
      }
    }
    this.#processes.forEach(({ disk, knowsRemoval, leader }, i) =>
      check(
        leader !== i || !(disk.copy === "noticed" || knowsRemoval),
        "identity",
        `process ${i + 1} leads with wrong data`,
      )
    );
    // Of a cluster that no disk holds, only its number remains.
    const isHeld = ({ cluster }: Log): boolean => this.#processes.some(({ disk }) => disk.log?.cluster === cluster);
    if (this.world.clusters.some((log) => log.members.length > 0 && !isHeld(log))) {
      const gone = {
        index: 0,
        members: [],
        joint: undefined,
        highestId: 0,
        isChanged: false,
        requestCount: 0,
        fence: 0,
      };
      this.world.clusters = this.world.clusters.map((log) => isHeld(log) ? log : { ...log, ...gone });
    }
    if (this.#isWhole()) this.world.faults = { ...NO_FAULTS, size: this.configs.length };
    return this.world;
  }

  /** Whether all processes run together as established members. Earlier faults excuse nothing from then on. */
  #isWhole(): boolean {
    const [{ leader }] = this.#processes;
    return leader !== undefined &&
      this.#processes.every((one) =>
        one.leader === leader && stageOf(one) === "Member" && !isYoung(one) && !one.disk.pending
      );
  }

  // ---- Actions ----

  #step(i: number, observation: Observation): readonly Action[] {
    const before = this.#processes[i];
    const [next, actions] = stepForming(before.state!, observation);
    const state = next === before.state ? next : reduced(next);
    if (state !== before.state) this.#processes[i] = { ...before, state };
    if (stageOf(before) !== stageOf(this.#processes[i])) this.#views = [];
    for (const action of actions) {
      if (this.#processes[i].state === undefined) break;
      this.#run(i, action, actions);
      if (DURABLE.includes(action.type) && ++this.durableCount === this.interruption.killAfter) {
        this.count("interrupted");
        this.kill(i);
      } else if (action.type === "StartOver") this.start(i, true);
    }
    return actions;
  }

  #run(i: number, action: Action, all: readonly Action[]): unknown {
    const { incarnation, log, stored } = this.#disk(i);
    switch (action.type) {
      case "Search":
        return this.#step(i, {
          type: "SearchBegan",
          stored: { ...stored, incarnation },
          boundAddress: addressOf(i),
          canResolve: true,
        });
      case "Ask":
      case "Probe": {
        const asksForRestart = all.some((one) =>
          one.type === "Wait" && ["CallerSilent", "ProposedFounderSilent"].includes(one.reason.type)
        );
        return this.#processes[i] = { ...this.#processes[i], round: { probes: action.probes, asksForRestart } };
      }
      case "StoreGaveWay": {
        const gaveWay = { ...action.gaveWay, message: "" };
        return this.#run(i, { type: "Store", stored: { gaveWay, contacts: action.contacts } }, all);
      }
      case "Store": {
        const { contacts, gaveWay, isEstablished, sawCluster } = { ...stored, ...action.stored };
        if (gaveWay && !gaveWay.successor && log) this.#checkGivingWay(log);
        // A listed address is probed anyway.
        const listed = [...listedFounders(this.configs[i]).values()];
        const unlisted = contacts?.filter((address) => !listed.includes(address) && listed[0] !== SHARED_NAME);
        return this.#write(i, {
          stored: { contacts: unlisted, gaveWay, isEstablished, sawCluster },
        });
      }
      case "ReportObjection": {
        // The operator follows the remedy.
        const member = log!.members.find(({ id }) =>
          action.reason.type === "MemberMayHaveMoved" && action.reason.id === id
        );
        const isLost = member && !this.#processes.some(({ disk }) => disk.incarnation === member.incarnation);
        return isLost && this.#changeMembers(i, log!.members.filter((one) => one !== member));
      }
      case "Identify": {
        const { incarnations: met, place } = action;
        return this.#write(i, { place, met, stored: { sawCluster: !place.founders.has(place.id) } });
      }
      case "StartNode":
        return this.#open(i, action.place);
      case "RaiseTerm":
        return this.#write(i, { term: this.world.clusters.length + 0.5 });
      case "StartOver":
        return O.isSome(action.move) && this.#moveAside(i, action.move.value);
      case "RememberFounders": {
        const met = this.#peersOf(i).map((j) => this.#disk(j)).map((one) => [one.place!.id, one.incarnation] as const);
        return this.#write(i, { met: new Map([...this.#disk(i).met ?? [], ...met]) });
      }
      case "AllowCampaign":
        return this.update(i, { mayCampaign: true });
      case "Survey":
        return runs(this.#processes[i]) &&
          this.observe(i, { type: "Surveyed", name: action.probe.name, results: this.#probe(i, action.probe) });
      case "Verify": {
        const results = action.names.flatMap((name) => this.#probe(i, { name }));
        return this.observe(i, { type: "Verified", request: action.request, results });
      }
      case "Add": {
        const { id, request: { address, ephemeralExpect = 0, incarnation } } = action;
        check(id > log!.highestId, "identity", `the id ${id} is assigned twice`);
        return this.#changeMembers(i, [...log!.members, { id, address, incarnation, ephemeralExpect, isVoter: false }]);
      }
      case "Remove":
        this.#checkRemoval(i, action.id, action.cause);
        return this.#changeVoters(i, log!.members.filter(({ id }) => id !== action.id));
      case "Reconfigure":
        return this.#reconfigure(i, action);
      case "Close":
        if (action.outcome !== "Stays") this.#checkDeparture(i, action.outcome);
        return this.kill(i);
      case "Stop":
        return action.restarts ? this.kill(i) : this.#stop(i);
      case "Exclude":
      case "Fail":
        return this.#stop(i);
      default:
        return;
    }
  }

  #open(i: number, place: Place): void {
    const before = this.#disk(i);
    const { log, place: own = place, stored } = before;
    check(
      own.id === place.id && isSame(own.founders, place.founders),
      "recovery",
      `process ${i + 1} rejects its own directory`,
    );
    const known = [...before.met?.keys() ?? []];
    const config = this.configs[i];
    // `serve` with ids accepts joins only after its list has grown.
    const isFixed = config.startsOver === "AfterGrowth" && isSame(place.founders, listedFounders(config));
    this.update(i, { state: idle(isFixed ? { ...config, acceptsJoins: false } : config), round: undefined });
    this.#step(i, { type: "Opened", place, stored, isNew: !before.place, isEmpty: !log, known });
    if (!runs(this.#processes[i])) return;
    if (this.world.foundsByMajority) this.update(i, { mayCampaign: true });
    this.#write(i, { place });
    this.#notify(i);
  }

  #moveAside(i: number, { acknowledged, cause, raisesTerm, stored: { incarnation, ...stored } }: MoveAside): void {
    const { log } = this.#disk(i);
    if (cause === "Removed") check(!this.#isMember(i), "removal", `process ${i + 1} sets a member's data aside`);
    else check(acknowledged === (log?.requestCount ?? 0), "givingWay", `process ${i + 1} hides acknowledged requests`);
    if (incarnation === undefined) this.wipe(i);
    else this.kill(i, { disk: { incarnation, stored } });
    const term = raisesTerm ? this.world.clusters.length + 0.5 : undefined;
    this.#write(i, { stored, term, formerFence: cause === "Premature" ? log?.cluster ?? 0 : 0 });
  }

  #reconfigure(i: number, { demote, promote, remove }: Reconfigure): void {
    const { members } = this.#disk(i).log!;
    for (const [id, cause] of remove) this.#checkRemoval(i, id, cause);
    const after = members.filter(({ id }) => !remove.has(id))
      .map((one) => ({ ...one, isVoter: promote.includes(one.id) || (one.isVoter && !demote.includes(one.id)) }));
    const countVoters = (all: readonly Member[]): number => all.filter(({ isVoter }) => isVoter).length;
    check(
      countVoters(after) >= Math.min(countVoters(members), expectIn(this.configs)) ||
        this.world.faults.closed > 0,
      "removal",
      `silence shrinks the cluster to ${countVoters(after)} voters`,
    );
    this.#changeVoters(i, after, demote.length + promote.length + remove.size > 1);
  }

  #changeVoters(i: number, after: readonly Member[], isJoint = false): void {
    const { joint, members } = this.#disk(i).log!;
    if (joint || !this.#hasMajority(i)) return;
    check(this.#hasMajority(i, { members: after }), "removal", "a change of the voters loses the quorum");
    if (!isJoint) return this.#changeMembers(i, after);
    const union = members.map((one) => after.find(({ id, isVoter }) => id === one.id && isVoter) ?? one);
    this.#changeMembers(i, union, [members, after]);
  }

  #checkDeparture(i: number, outcome: Departure): void {
    const { disk: { log, place }, isIsolated } = this.#processes[i];
    const { clusters, faults } = this.world;
    if (outcome === "Left") {
      check(!this.#isMember(i), "removal", `process ${i + 1} wrongly believes that it has left`);
      const needsLeaver = ({ incarnation }: Member): boolean =>
        this.#processes.some(({ disk }) =>
          disk.incarnation === incarnation && disk.pending && !isFormer(disk.log!, place!.id)
        );
      const isKnown = !log || hasQuorum(clusters[log.cluster - 1], (voter) => !needsLeaver(voter));
      return check(isKnown, "leaving", `process ${i + 1} ends before a majority knows that it has left`);
    }
    const staying = this.#processes.filter((one, j) => j !== i && this.#isMember(j) && stageOf(one) !== "Leaving");
    if (!this.#isMember(i) || !staying.some((one) => outcome === "TimedOut" || one.leader === i)) return;
    const hasFaultyPermanent = this.#processes.some(({ disk, isIsolated, state }, j) =>
      !this.configs[j].isEphemeral && (isIsolated || !state || !disk.log)
    );
    check(isIsolated || mayBlockLeaver(faults, hasFaultyPermanent), "leaving", `process ${i + 1} fails to leave`);
    this.wasBlocked = true;
  }

  #checkRemoval(i: number, id: number, cause: string): void {
    const { members } = this.#disk(i).log!;
    const member = members.find((one) => one.id === id)!;
    const owner = this.#processes.findIndex(({ disk, end }) =>
      disk.incarnation === member.incarnation && !disk.copy && !end
    );
    const isDeclared = this.configs[this.#indexes.find((j) => addressOf(j) === member.address)!].isEphemeral;
    check(isDeclared || (owner < 0 && cause === "Replaced"), "removal", `the permanent node ${id} is removed`);
    const isJoining = this.#processes.some(({ disk, successor }) =>
      [disk.incarnation, disk.stored.gaveWay?.successor, successor].includes(member.incarnation)
    );
    this.wasSlow ||= cause === "Silent" && !member.isVoter && isJoining;
  }

  #checkGivingWay({ cluster, isChanged }: Log): void {
    check(!isChanged, "givingWay", `cluster ${cluster} gives way although it has changed`);
    check(cluster > 1, "givingWay", "the original cluster gives way");
  }

  /** Every remedy with which a process stops is to empty its directory, so that directory must be dispensable. */
  #stop(i: number): void {
    check(
      !this.#isMember(i) || this.#disk(i).stored.gaveWay,
      "recovery",
      `process ${i + 1} stops although it is a member`,
    );
    this.kill(i, { end: "stopped" });
  }

  #isMember(i: number): boolean {
    const { copy, incarnation, log, place } = this.#disk(i);
    const members = log && !copy ? this.world.clusters[log.cluster - 1].members : [];
    return members.some((one) => one.id === place!.id && one.incarnation === incarnation);
  }

  // ---- The network ----

  #probe(i: number, { name, payload }: Probe): readonly ProbeResult[] {
    const targets = this.#indexes.filter((j) =>
      name === SHARED_NAME ? this.#processes[j].state : addressOf(j) === name
    );
    return targets.map((j) => {
      const address = addressOf(j);
      if (!reaches(this.world, i, j)) return { name, address };
      if (payload && "from" in payload) this.#contact(j, { type: "Visited", visit: payload });
      const request = payload && "incarnation" in payload ? O.some(payload) : O.none;
      const answer = this.#contact(j, { type: "Probed", request }).find((one) => one.type === "Answer")?.answer;
      return { name, address, answer, cluster: answer && nameOf(answer) };
    });
  }

  /** The ephemeral members that list only the address of process `i`, and reach it. */
  #watchersOf(i: number): readonly number[] {
    return this.#indexes.filter((j) =>
      this.configs[j].isEphemeral && `${this.configs[j].seeds}` === addressOf(i) &&
      stageOf(this.#processes[j]) === "Member" &&
      reaches(this.world, j, i)
    );
  }

  #peersOf(i: number): readonly number[] {
    return this.#indexes.filter((j) => j !== i && runs(this.#processes[i]) && areConnected(this.world, i, j));
  }

  #contact(j: number, contact: Contact): readonly Action[] {
    return this.#processes[j].round ? this.#step(j, contact) : this.observe(j, contact);
  }

  #dials(i: number, j: number): Member | undefined {
    if (i === j || !runs(this.#processes[i]) || !reaches(this.world, i, j)) return undefined;
    return membersOf(this.#disk(i)).find(({ address }) => address === addressOf(j));
  }

  #handshake(i: number, j: number): void {
    const { disk: { place } } = this.#processes[j];
    const isNamesake = isSame(this.#disk(i).place!.founders, place?.founders ?? listedFounders(this.configs[j]));
    if (isNamesake && this.#dials(i, j)!.id === place?.id) this.#learn(j, i);
    else if (isNamesake) this.#contact(j, { type: "Dialed", address: addressOf(i) });
    this.#learn(i, j); // even a refusal introduces the node that refuses
  }

  #learn(i: number, j: number): void {
    if (!runs(this.#processes[i]) || !runs(this.#processes[j])) return;
    const [own, peer, address] = [this.#disk(i), this.#disk(j), addressOf(j)];
    if (!peer.log) return;
    if (!own.log && !own.stored.sawCluster) this.observe(i, { type: "MetCluster", address: O.some(address) });
    const isNamesake = nameOf(own.place!) === nameOf(peer.place!);
    if (own.log && own.log.cluster !== peer.log.cluster) {
      this.observe(i, { type: "MetStranger", address, clusterId: isNamesake ? O.some(`${peer.log.cluster}`) : O.none });
    } else if (own.copy === "unnoticed" && refusal(peer, own) === "WrongData") {
      this.#write(i, { copy: "noticed" });
      this.#notify(i);
    } else if (
      isNamesake && isFormer(peer.log, own.place!.id) && runs(this.#processes[i]) && !this.#processes[i].knowsRemoval
    ) {
      this.update(i, { knowsRemoval: true });
      this.#notify(i);
    }
  }

  #notify(i: number): void {
    this.observe(i, { type: "Tick", elapsedMs: 0 });
  }

  // ---- Raft ----

  /** The processes that process `i` could lead, including itself. */
  #followers(i: number): readonly number[] {
    const own = this.#disk(i);
    return this.#indexes.filter((j) => {
      const { disk, leader = i } = this.#processes[j];
      return leader === i && areConnected(this.world, i, j) && memberIn(own, disk) &&
        lengthOf(disk) <= lengthOf(own) &&
        (own.log || !disk.stored.sawCluster);
    });
  }

  #hasMajority(i: number, configuration: Pick<Log, "joint" | "members"> | undefined = this.#disk(i).log): boolean {
    const ids = this.#followers(i).map((j) => this.#disk(j).place!.id);
    return hasQuorum(configuration ?? { members: membersOf(this.#disk(i)) }, ({ id }) => ids.includes(id));
  }

  #keepsLeader(i: number): boolean {
    const { disk, leader } = this.#processes[i];
    if (leader === undefined) return true;
    if (this.#processes[leader].leader !== leader) return false;
    return leader === i
      ? memberIn(disk, disk) !== undefined && this.#hasMajority(i)
      : this.#followers(leader).includes(i);
  }

  #elect(i: number): void {
    const { disk, leader, mayCampaign } = this.#processes[i];
    if (!mayCampaign || leader !== undefined || !memberIn(disk, disk)?.isVoter) return;
    if ((!disk.log && disk.stored.sawCluster) || !this.#hasMajority(i)) return;
    if (!disk.log) this.#found(i);
    else if (!disk.copy) {
      const committed = this.world.clusters[disk.log.cluster - 1];
      const { index, isChanged } = disk.pending ?? disk.log;
      const hasMetAllListed = index === committed.index && isChanged === committed.isChanged;
      check(hasMetAllListed, "durability", `process ${i + 1} is elected without a committed entry`);
      this.#write(i, { log: committed, pending: undefined });
    }
    this.update(i, { leader: i });
    this.#notify(i);
  }

  #found(i: number): void {
    const { founders } = this.#disk(i).place!;
    for (const j of this.#followers(i)) {
      const { disk: { formerFence }, isWarned } = this.#processes[j];
      const isDialed = this.#processes.some(({ disk }, k) =>
        disk.log && this.#dials(k, j) && isPartOf(disk.place!.founders, founders)
      );
      check(
        !isWarned && !isDialed && this.#watchersOf(j).length === 0 && formerFence === undefined,
        "founding",
        `process ${j + 1} founds a second cluster`,
      );
    }
    const cluster = this.world.clusters.length + 1;
    const members = membersOf(this.#disk(i));
    const log = {
      cluster,
      index: 0,
      members,
      highestId: founders.size,
      isChanged: false,
      requestCount: 1,
      fence: cluster,
    };
    this.world.clusters = [...this.world.clusters, log];
    this.#write(i, { log });
  }

  /** Brings the followers up to date, records them, adopts their raised terms, and completes a joint change. */
  #replicate(i: number): void {
    if (this.#disk(i).copy || !this.#hasMajority(i)) return;
    const followers = this.#followers(i);
    for (const j of followers) {
      if (this.#processes[j].leader === i) continue;
      this.update(j, { leader: i });
      this.#write(j, { log: this.#disk(i).log, pending: undefined });
    }
    const { joint } = this.#disk(i).log!;
    if (joint) return this.#changeMembers(i, joint[1]);
    for (const j of followers) {
      const { formerFence, incarnation, met, term } = this.#disk(j);
      if (term !== undefined && term > this.#disk(i).log!.fence) this.commit(i, { fence: term });
      const { fence, members } = this.#disk(i).log!;
      check(fence > (formerFence ?? 0), "fence", `process ${j + 1} joins a cluster with a lower fence`);
      if (met || term || this.#disk(j).stored.sawCluster || formerFence !== undefined || this.#processes[j].isWarned) {
        this.update(j, { isWarned: undefined });
        this.#write(j, {
          formerFence: undefined,
          met: undefined,
          term: undefined,
          stored: { isEstablished: this.#disk(j).stored.isEstablished },
        });
      }
      const member = memberIn(this.#disk(i), this.#disk(j))!;
      check(
        (member.incarnation ?? incarnation) === incarnation,
        "identity",
        `node ${member.id} votes with a second directory`,
      );
      const ephemeralExpect = this.configs[j].isEphemeral ? expectIn(this.configs) : 0;
      if (member.incarnation && member.ephemeralExpect === ephemeralExpect) continue;
      this.#changeMembers(i, members.map((one) => one === member ? { ...one, incarnation, ephemeralExpect } : one));
    }
    const hasLearner = followers.some((j) => !memberIn(this.#disk(i), this.#disk(j))!.isVoter);
    if (hasLearner) this.observe(i, { type: "Declared", roster: O.none });
  }

  #changeMembers(i: number, members: readonly Member[], joint?: Log["joint"]): void {
    const before = this.#disk(i).log!;
    if (!this.#hasMajority(i) || (before.joint && members !== before.joint[1])) return;
    check(before.index < MAX_REPEATS, "recovery", "the members change without end");
    this.hasChangedMembers = true;
    const highestId = Math.max(before.highestId, ...members.map(({ id }) => id));
    this.commit(i, { members, joint, index: before.index + 1, highestId });
  }

  #disk(i: number): Disk {
    return this.#processes[i].disk;
  }

  #write(i: number, change: Partial<Disk>): void {
    this.update(i, { disk: { ...this.#disk(i), ...change } });
  }
}
