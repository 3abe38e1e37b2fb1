// Builds the measurements of node 1. By default it follows node 2 in a healthy cluster of three with default timings.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import { type Configuration, configuration, NO_MEMBERS, ofVoters } from "../../../core/configuration.ts";
import { decideLeadership, initialLeadership, type LeadershipState } from "../../../core/leadership/decide.ts";
import type { LinkReport, Timing, Trip } from "../../../core/leadership/links.ts";
import type {
  Condition,
  ConnectedMember,
  LeadershipAction,
  LeadershipEvent,
  LeadershipView,
  Leading,
  OtherVoter,
  Peer,
  Report,
  Work,
} from "../../../core/leadership/view.ts";

export const TIMING: Timing = {
  tickMs: 100,
  electionMs: 1_000,
  promiseMs: 900,
  lateMs: 180,
  timeoutMs: 2_000,
  waits: waitsOf(1_000),
};

export const WITH_LEARNERS: Configuration = configuration({ ...NO_MEMBERS, voters: [1, 2, 3], learners: [4, 5] });

/** Nodes 4 and 5 are replacing nodes 2 and 3. */
export const JOINT: Configuration = configuration({ ...NO_MEMBERS, voters: [1, 4, 5], votersOutgoing: [1, 2, 3] });

/** The monotonic time at which a test begins. */
export const START = 1_000_000;

/** Probes a second apart with these round trips, the last one sent at `lastAt`. */
export function tripsOf(all: readonly (number | null | "lost")[], lastAt = START): readonly Trip[] {
  return all.map((ms, i) => ({
    sentAt: lastAt - 1_000 * (all.length - 1 - i),
    ms: ms === "lost" ? Infinity : ms,
    isLost: ms === "lost",
    backlogBytes: 0,
  }));
}

/** A peer. `ms` are node 1's round trips to it, and `to` its own links. `ageMs` is null if it has sent no report. */
export interface Member extends Partial<Report> {
  readonly ms?: number | readonly number[];
  readonly to?: Readonly<Record<number, number | Partial<LinkReport>>>;
  readonly connectedMs?: number;
  readonly ageMs?: number | null;
  readonly previouslyApplied?: number;
}

/** What differs from the default. Numeric keys are peers, and null is a peer that was never reached. */
export interface Scene extends Partial<Omit<LeadershipView, "condition" | "work">> {
  readonly [id: number]: Member | null;
  readonly condition?: Partial<Condition>;
  readonly work?: Partial<Work>;
  readonly leads?: Partial<Leading>;
}

function peerOf(
  { ageMs = 0, connectedMs = Infinity, ms = 1, previouslyApplied = 0, to, ...report }: Member,
  now: number,
): Peer {
  const link = (one: number | Partial<LinkReport>): LinkReport =>
    typeof one === "number"
      ? link({ quickestMs: one, medianMs: one })
      : { quickestMs: 1, medianMs: 1, backlogBytes: 0, ...one };
  const links = to && new Map(Object.entries(to).map(([id, one]) => [Number(id), link(one)]));
  return {
    trips: tripsOf(typeof ms === "number" ? [ms, ms, ms] : ms, now),
    report: ageMs === null ? undefined : { priority: 0, applied: 10, ...links && { links }, ...report },
    reportedAt: now - (ageMs ?? 0),
    reconnectedAt: now - connectedMs,
    previouslyApplied,
  };
}

export function successor(id: number, changes: Partial<ConnectedMember> = {}): ConnectedMember {
  const role = { isLeaving: false, isTieBreaker: false, appVersion: 1 };
  return { id, isHealthy: true, priority: 0, sinceJobFailedMs: Infinity, ...role, ...changes };
}

export function voter(id: number, changes: Partial<OtherVoter> = {}): OtherVoter {
  return { id, isHealthy: true, isLeaving: false, priority: 0, match: 10, silentMs: 0, ...changes };
}

const LEADING: Omit<Leading, "voters"> = {
  hasAppliedOwnTerm: true,
  isTransferring: false,
  isChangingMembers: false,
  priority: 0,
  appVersion: 1,
  connected: [successor(2), successor(3)],
};

export function viewOf(scene: Scene = {}, now = START): LeadershipView {
  const { configuration = ofVoters(1, 2, 3), id = 1, leads } = scene;
  const reached = configuration.members.filter((other) => other !== id && scene[other] !== null);
  const connected = leads?.connected ?? LEADING.connected;
  const voters = configuration.voters.filter((other) => other !== id).map((other) =>
    voter(other, connected.find((member) => member.id === other) ?? { isHealthy: false, silentMs: Infinity })
  );
  const idle = { applied: 10, syncingMs: 0, unappliedMs: 0, hasAppliedDurable: true };
  return {
    ...{ now, timing: TIMING, id, term: 5, configuration, pauses: [], speedTests: new Map() },
    ...{ isTieBreaker: false, isOnProbation: false },
    following: leads ? O.none : O.some(2),
    leading: leads ? O.some({ ...LEADING, voters, ...leads }) : O.none,
    peers: new Map(reached.map((other) => [other, peerOf(scene[other] ?? {}, now)])),
    ...scene,
    condition: { ...idle, isImpaired: false, isDiskFull: false, ...scene.condition },
    work: { isPresent: false, lapsedAt: -Infinity, clockSteppedAt: -Infinity, waitingMs: 0, ...scene.work },
  };
}

/** Feeds the decision with events, and collects its actions with their times since the start. */
export class Run {
  state: LeadershipState;
  now = START;
  readonly actions: (readonly [number, LeadershipAction])[] = [];

  constructor(priority = 0) {
    this.state = initialLeadership(priority, false);
  }

  on(event: LeadershipEvent, scene: Scene = {}): this {
    const [state, actions] = decideLeadership(this.state, event, viewOf(scene, this.now));
    this.state = state;
    for (const action of actions) this.actions.push([this.now - START, action]);
    return this;
  }

  /** Ticks once, `ms` after the start. */
  at(ms: number, scene: Scene = {}): this {
    this.now = START + ms;
    return this.on({ type: "Tick" }, scene);
  }

  /** Ticks every 100 ms, including both ends. */
  during(from: number, to: number, scene: Scene = {}): this {
    for (let ms = from; ms <= to; ms += 100) this.at(ms, scene);
    return this;
  }

  timesOf(type: LeadershipAction["type"]): readonly number[] {
    return this.actions.filter(([, action]) => action.type === type).map(([ms]) => ms);
  }
}

/** One test that checks `compute` against rows of a description, an input and the expected result. */
export function table<A>(
  name: string,
  compute: (input: A) => unknown,
  rows: readonly (readonly [string, NoInfer<A>, unknown])[],
): void {
  Deno.test(name, () => {
    for (const [description, input, expected] of rows) assertEquals(compute(input), expected, description);
  });
}
