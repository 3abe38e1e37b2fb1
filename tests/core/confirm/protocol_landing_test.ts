// Explores every order of commands, ballots, kills, snapshots and changes of the voters, for one to five voters. The numbers are
// those of the rules in docs/maintainers/confirmation.md.
//
// The log is committed from the start. A state is a string with one letter for each command: the code that has applied it. Equal
// prefixes stand for equal hashes. A node hears a peer's present ballot once it has applied that entry. An older ballot would
// tell less, and nothing untrue.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as confirmers from "../../../core/confirm/confirmer.ts";
import { releaseTest } from "../../support/tiers.ts";
import { isFullRun, times } from "../../support/times.ts";

type Code = "r" | "w";
type Entry = "command" | { readonly voters: readonly number[] };

interface Member {
  readonly confirmer: confirmers.Confirmer;
  readonly code: Code;
  readonly state: string;
  readonly applied: number;
  /** The index of the snapshot from which the state has come. A kill loses what was applied since, unless it was committed. */
  readonly origin: number;
  readonly stored: confirmers.Ballot;
}

interface World {
  readonly members: readonly Member[];
  /** The longest state that has left any node. */
  readonly served: string;
  /** The number of entries that a leader has proposed. */
  readonly proposed: number;
  /** Whether a change of the voters has yet to be proposed. */
  readonly isChanging: boolean;
  /** How many kills and snapshots are left. */
  readonly kills: number;
  readonly copies: number;
}

interface Scenario {
  readonly voters: readonly number[];
  /** The code of each member, whether or not it is a voter at first. */
  readonly codes: string;
  readonly log: readonly Entry[];
  readonly kills?: number;
  readonly copies?: number;
  /** Whether ballots travel only to and from the first member with each code, as between leaders and followers. */
  readonly isStar?: boolean;
  /** Whether an operator may choose the donor of a snapshot, once all ballots have arrived. */
  readonly hasOperator?: boolean;
}

type Rule = 3 | 4 | 5 | 6 | 7 | "objections";

class Violation extends Error {}

const hashOf = (state: string): number => parseInt(`1${state.replaceAll("r", "0").replaceAll("w", "1")}`, 2);

class Model {
  constructor(readonly scenario: Scenario, readonly without: Rule | null) {}

  initial(): World {
    const { codes, copies = 0, kills = 0 } = this.scenario;
    const stored = confirmers.NO_BALLOT;
    const members = [...codes].map((code, i) =>
      this.#start({ code: code as Code, state: "", applied: 0, origin: 0, stored }, i + 1)
    );
    return this.#withCommands({ members, served: "", proposed: 0, isChanging: true, kills, copies });
  }

  *successors(world: World): Generator<World> {
    for (const member of world.members) {
      const { confirmer } = member;
      if (member.applied < world.proposed && confirmer.standing !== "Awaiting") {
        yield this.#with(world, this.#apply(member));
      }
      for (const peer of world.members.filter((other) => this.#areConnected(member, other))) {
        const heard = this.#hear(member, peer);
        if (confirmer.standing === "Voting" && peer.confirmer.vote.index <= member.applied) {
          yield this.#with(world, heard);
        }
        if (world.copies > 0 && this.#mayCopy(heard, peer)) {
          yield this.#with({ ...world, copies: world.copies - 1 }, this.#copy(heard, peer));
        }
        if (world.copies > 0 && this.#mayChoose(world, member, peer)) {
          const requested = this.#step(member, () => ({ type: "Requested", donor: peer.confirmer.id }));
          if (this.#mayCopy(requested, peer)) {
            yield this.#with({ ...world, copies: world.copies - 1 }, this.#copy(requested, peer));
          }
        }
      }
      if (world.kills > 0) {
        for (const one of this.#restarts(member)) yield this.#with({ ...world, kills: world.kills - 1 }, one);
      }
      const next = this.scenario.log.at(world.proposed);
      if (
        typeof next !== "object" || member.applied < world.proposed || !this.#votersOf(member).includes(confirmer.id)
      ) {
        continue;
      }
      if (this.without === 7 || confirmers.mayChangeVoters(confirmer, next.voters, 0)) {
        yield this.#withCommands({ ...world, proposed: world.proposed + 1 });
      }
    }
  }

  /** Lets all members apply and exchange everything, and repairs those that ask for it. */
  checkOutcome(start: World): void {
    let world = start;
    for (let round = 0; round < 4; round++) {
      for (let id = 1; id <= world.members.length; id++) {
        let member = world.members[id - 1];
        while (member.applied < world.proposed && member.confirmer.standing !== "Awaiting") {
          member = this.#apply(member);
        }
        for (const peer of world.members.filter((_, i) => i !== id - 1)) {
          member = this.#hear(member, peer);
          if (member.confirmer.standing === "Awaiting" && this.#mayCopy(member, peer)) {
            member = this.#copy(member, peer);
          }
        }
        world = this.#with(world, member);
      }
    }
    const isHealthy = !this.scenario.codes.includes("w");
    const { index: last } = this.#resultOf({ applied: world.proposed, state: "" });
    const isDecided = world.members.some(({ confirmer }) =>
      confirmer.standing === "Voting" && confirmer.proof.index === last
    );
    for (const { confirmer } of world.members) {
      const { state } = start.members[confirmer.id - 1];
      const isWrong = !state.startsWith(world.served) && !world.served.startsWith(state);
      if (isDecided && isWrong && !confirmers.haltsDeploy(confirmer)) {
        throw new Violation("an outvoted node does not halt the deploy");
      }
      if (!isHealthy) continue;
      if (confirmer.standing !== "Voting" || confirmer.confirmed < confirmer.vote.index) {
        throw new Violation("a healthy node stalls");
      }
    }
  }

  #areConnected(member: Member, peer: Member): boolean {
    const { codes, isStar } = this.scenario;
    const isHub = ({ confirmer: { id } }: Member): boolean => codes.indexOf(codes[id - 1]) === id - 1;
    return peer !== member && (!isStar || isHub(member) || isHub(peer));
  }

  #withCommands(world: World): World {
    const isCommand = this.scenario.log.at(world.proposed) === "command";
    if (isCommand) return this.#withCommands({ ...world, proposed: world.proposed + 1 });
    return { ...world, isChanging: world.proposed < this.scenario.log.length };
  }

  #with(world: World, member: Member): World {
    const { confirmed, id, standing } = member.confirmer;
    const members = world.members.with(id - 1, member);
    const served = standing === "Voting" ? this.#stateAt(member.state, confirmed) : "";
    if (served.startsWith(world.served)) return { ...world, members, served };
    if (world.served.startsWith(served)) return { ...world, members };
    throw new Violation(`node ${id} contradicts a result that has left the cluster`);
  }

  #stateAt(state: string, index: number): string {
    return state.slice(0, this.scenario.log.slice(0, index).filter((entry) => entry === "command").length);
  }

  #resultOf({ applied, state }: Pick<Member, "applied" | "state">): confirmers.Result {
    const index = this.scenario.log.slice(0, applied).lastIndexOf("command") + 1;
    return index === 0 ? confirmers.NO_RESULT : { index, hash: hashOf(state) };
  }

  #votersOf({ applied }: Member): readonly number[] {
    const { log, voters } = this.scenario;
    return log.slice(0, applied).findLast((entry) => entry !== "command")?.voters ?? voters;
  }

  #view(member: Member): confirmers.View {
    const origin = this.#resultOf({ applied: member.origin, state: "" }).index;
    return {
      applied: member.applied,
      voters: this.without === 3 ? [member.confirmer.id] : this.#votersOf(member),
      outgoing: [],
      hashAt: (index) => index < origin || index === 0 ? null : hashOf(this.#stateAt(member.state, index)),
      isEdited: this.without === 4,
    };
  }

  #step(member: Member, event: (view: confirmers.View) => confirmers.ConfirmerEvent): Member {
    const [confirmer, actions] = confirmers.stepConfirmer(member.confirmer, event(this.#view(member)));
    const { confirmed, proof, vote } = confirmer;
    return {
      ...member,
      confirmer,
      ...actions.some(({ type }) => type === "Store") && { stored: { confirmed, proof, vote } },
    };
  }

  #start(member: Omit<Member, "confirmer">, id: number): Member {
    const stored = this.without === 5 ? confirmers.NO_BALLOT : member.stored;
    return this.#paused({ ...member, confirmer: confirmers.startConfirmer(id, stored, member.applied) });
  }

  #paused(member: Member): Member {
    return this.#step(member, (view) => ({ type: "Applied", result: this.#resultOf(member), view }));
  }

  #apply(before: Member): Member {
    const member = { ...before, applied: before.applied + 1 };
    if (this.scenario.log[before.applied] === "command") {
      return this.#paused({ ...member, state: member.state + member.code });
    }
    const members = [...this.scenario.codes].map((_, i) => i + 1);
    const { index } = this.#resultOf(member);
    return this.#step(member, (view) => ({ type: "Reconfigured", index, members, hasOtherVoters: true, view }));
  }

  #hear(member: Member, { confirmer: { confirmed, id, proof, vote } }: Member): Member {
    const ballot = { confirmed, proof, vote };
    if (vote.index === 0) return member;
    return this.#step(member, (view) => ({ type: "Heard", from: id, ballot, view }));
  }

  #mayCopy(member: Member, donor: Member): boolean {
    const isNeeded = member.confirmer.standing === "Awaiting"
      ? donor.applied >= member.applied
      : donor.applied > member.applied;
    const isAllowed = this.without === 6 || confirmers.mayCopyFrom(member.confirmer, donor.confirmer.id);
    return isNeeded && isAllowed && donor.confirmer.standing === "Voting" &&
      donor.applied >= member.confirmer.vote.index;
  }

  #mayChoose(world: World, { confirmer }: Member, donor: Member): boolean {
    const { members } = world;
    const isAtRest = (member: Member): boolean =>
      members.every((peer) =>
        peer === member ||
        keyOf({ ...world, members: members.map((one) => one === member ? this.#hear(one, peer) : one) }) ===
          keyOf(world)
      );
    if (!this.scenario.hasOperator || !members.every(isAtRest)) return false;
    const statements = new Map(members.map((member) => [member.confirmer.id, member.confirmer]));
    statements.delete(confirmer.id);
    return this.without === "objections" || confirmers.objectionTo(confirmer, donor.confirmer.id, statements) === null;
  }

  #copy(before: Member, { applied, state }: Member): Member {
    const member = { ...before, applied, state, origin: applied };
    return this.#step(member, (view) => ({ type: "Restored", result: this.#resultOf(member), view }));
  }

  /** A start has any code, and either all that was applied or only its origin. A replay that has differed is never committed. */
  *#restarts(member: Member): Generator<Member> {
    const codes: readonly Code[] = this.scenario.codes.includes("w") ? ["r", "w"] : ["r"];
    const isCommitted = member.confirmer.standing === "Voting";
    for (const code of codes) {
      for (const applied of new Set([member.origin, ...isCommitted ? [member.applied] : []])) {
        const state = this.#stateAt(member.state, applied);
        yield this.#start({ ...member, code, applied, state, origin: applied }, member.confirmer.id);
      }
    }
  }
}

/** Leaves out what no later step depends on. */
function keyOf({ members, ...rest }: World): string {
  const keys = members.map(({ applied, code, confirmer, origin, state, stored }) => {
    const { changedAt, confirmed, mistakes, peers, proof, standing, vote } = confirmer;
    const agreed = members.map((_, i) => peers.get(i + 1)?.agreed.index ?? 0).map((at) =>
      rest.isChanging || at > proof.index ? at : 0
    );
    const kept = rest.kills > 0 ? [stored.vote.hash, stored.confirmed, stored.proof.hash] : [];
    const own = [vote.hash, confirmed, proof.hash, standing[0], mistakes, rest.isChanging ? changedAt : 0];
    return [applied, code, origin, state, ...own, ...agreed, ...kept].join();
  });
  return `${keys.join(" ")} ${Object.values(rest)}`;
}

/** Returns the number of states, or the first violation. */
function explore(scenario: Scenario, without: Rule | null = null): number | string {
  const model = new Model(scenario, without);
  const open = [model.initial()];
  const seen = new Set([keyOf(open[0])]);
  try {
    for (let world = open.pop(); world !== undefined; world = open.pop()) {
      for (const next of model.successors(world)) {
        const key = keyOf(next);
        if (seen.has(key)) continue;
        seen.add(key);
        open.push(next);
      }
      if (world.kills + world.copies === 0) model.checkOutcome(world);
    }
    return seen.size;
  } catch (error) {
    if (error instanceof Violation) return error.message;
    throw error;
  }
}

const ONE: readonly Entry[] = ["command"];
const TWO: readonly Entry[] = ["command", "command"];
const upTo = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1);

const WRONG_NODE: Scenario = { voters: upTo(3), codes: "rrw", log: ONE };
const KILL: Scenario = { ...WRONG_NODE, kills: 1 };
const SNAPSHOT: Scenario = { voters: upTo(3), codes: "rrw", log: TWO, copies: 1, isStar: true };
const REPLACEMENT: Scenario = {
  voters: [1],
  codes: "rw",
  log: ["command", { voters: [1, 2] }, { voters: [2] }, "command"],
  copies: 1,
  kills: 1,
};

const REPAIR: Scenario = { voters: upTo(3), codes: "rrw", log: TWO, kills: 1, copies: 1, hasOperator: true };

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "one voter and a learner": { voters: [1], codes: "rw", log: TWO, kills: 2, copies: 1 },
  "two voters": { voters: upTo(2), codes: "rw", log: TWO, kills: 2, copies: 1 },
  "two healthy voters": { voters: upTo(2), codes: "rr", log: TWO, kills: 2, copies: 2 },
  "three voters": { voters: upTo(3), codes: "rrw", log: TWO, kills: times(2, 1), copies: 1 },
  "three healthy voters": { voters: upTo(3), codes: "rrr", log: TWO, kills: 1, copies: times(2, 1) },
  "four voters": { voters: upTo(4), codes: "rrrw", log: ONE, kills: 1, copies: 1, isStar: !isFullRun },
  "five voters": { voters: upTo(5), codes: "rrrww", log: ONE, copies: 1, isStar: true },
  "a voter is replaced": REPLACEMENT,
  "an operator repairs one of two voters": { ...REPAIR, voters: upTo(2), codes: "rw", kills: 2 },
  "an operator repairs one of three voters": REPAIR,
  ...isFullRun && { "five voters and a kill": { voters: upTo(5), codes: "rrrww", log: ONE, kills: 1, isStar: true } },
};

releaseTest("no result that has left a node is contradicted, and a healthy cluster confirms all", async (t) => {
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    await t.step(name, () => {
      const states = explore(scenario);
      assertEquals(typeof states, "number", `${states}`);
      assertGreater(Number(states), 50);
    });
  }
});

Deno.test("the check fails without any one of the rules 3 to 7, or if an operator may choose any donor", () => {
  const cases = [[3, WRONG_NODE], [4, WRONG_NODE], [5, KILL], [6, SNAPSHOT], [7, REPLACEMENT], [
    "objections",
    REPAIR,
  ]] as const;
  for (const [rule, scenario] of cases) {
    assertMatch(`${explore(scenario, rule)}`, rule === 4 ? /does not halt/ : /contradicts/, `rule ${rule}`);
  }
});
