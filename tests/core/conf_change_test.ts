// Valid and invalid configuration changes (§6).
import { assertEquals, assertGreater, assertNotEquals } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { leavesJoint, restoreConfiguration } from "../../core/conf_change.ts";
import { configuration, isJoint, NO_MEMBERS } from "../../core/configuration.ts";
import { NO_BYTES } from "../../core/entry.ts";
import {
  type Change,
  changeConfiguration,
  type ChangeType,
  type ConfChange,
  type ConfChangeError,
  type Configuration,
  type ConfigurationIds,
  type NodeId,
  ofVoters,
  type Transition,
} from "../../core/mod.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

describe("A simple change", () => {
  it("adds a voter", () => {
    assertBecomes(ofVoters(1, 2), auto(["addNode", 3]), { voters: [1, 2, 3] });
  });

  it("removes a voter", () => {
    assertBecomes(ofVoters(1, 2, 3), auto(["removeNode", 2]), { voters: [1, 3] });
  });

  it("adds a learner, which replicates and does not vote (thesis §4.2.1)", () => {
    const after = assertBecomes(ofVoters(1, 2), auto(["addLearnerNode", 3]), { voters: [1, 2], learners: [3] });
    assertEquals([after.members, after.incoming], [[1, 2, 3], [0, 1]]);
  });

  it("promotes a learner and demotes a voter", () => {
    const current = config({ voters: [1, 2], learners: [3] });
    assertBecomes(current, auto(["addNode", 3]), { voters: [1, 2, 3] });
    assertBecomes(current, auto(["addLearnerNode", 2]), { voters: [1], learners: [2, 3] });
  });

  it("removes a learner", () => {
    assertBecomes(config({ voters: [1, 2], learners: [3] }), auto(["removeNode", 3]), { voters: [1, 2] });
  });

  it("is a no-op for an existing voter, an unknown node, an update or ID 0", () => {
    const changes = [["addNode", 1], ["removeNode", 9], ["updateNode", 2], ["addNode", 0]] as const;
    for (const change of changes) assertBecomes(ofVoters(1, 2), auto(change), { voters: [1, 2] });
  });

  it("resets progress for new members, but not for promoted or demoted ones", () => {
    assertEquals(freshOf(ofVoters(1, 2), auto(["addNode", 3])), [3]);
    assertEquals(freshOf(ofVoters(1, 2), auto(["addLearnerNode", 3])), [3]);
    assertEquals(freshOf(config({ voters: [1, 2], learners: [3] }), auto(["addNode", 3])), []);
    assertEquals(freshOf(ofVoters(1, 2), auto(["addLearnerNode", 2])), []);
  });
});

describe("A change through a joint configuration", () => {
  it("keeps the old voters alongside the new ones", () => {
    const after = assertBecomes(ofVoters(1, 2, 3), auto(["addNode", 4], ["removeNode", 1]), {
      voters: [2, 3, 4],
      votersOutgoing: [1, 2, 3],
      autoLeave: true,
    });
    assertEquals([after.members, after.incoming, after.outgoing], [[1, 2, 3, 4], [1, 2, 3], [0, 1, 2]]);
  });

  it("is left automatically unless it was entered explicitly", () => {
    const leavesAlone = (transition: Transition): boolean =>
      apply(ofVoters(1), { transition, changes: [{ type: "addNode", id: 2 }], context: NO_BYTES }).autoLeave;
    assertEquals([leavesAlone("jointImplicit"), leavesAlone("jointExplicit")], [true, false]);
  });

  it("keeps a demoted voter in the old majority until joint consensus ends", () => {
    const joint = assertBecomes(ofVoters(1, 2), auto(["addLearnerNode", 2], ["addNode", 3]), {
      voters: [1, 3],
      votersOutgoing: [1, 2],
      learnersNext: [2],
      autoLeave: true,
    });
    assertBecomes(joint, LEAVE, { voters: [1, 3], learners: [2] });
  });

  it("uses the last operation on each node", () => {
    const change = auto(["addNode", 3], ["removeNode", 3], ["addLearnerNode", 4], ["addNode", 4]);
    assertBecomes(ofVoters(1, 2), change, { voters: [1, 2, 4], votersOutgoing: [1, 2], autoLeave: true });
  });

  it("may change nothing at all", () => {
    const change: ConfChange = { transition: "jointExplicit", changes: [], context: NO_BYTES };
    assertBecomes(ofVoters(1, 2), change, { voters: [1, 2], votersOutgoing: [1, 2] });
  });

  it("is ended by an empty change, which keeps only the new voters", () => {
    const joint = config({ voters: [2, 3, 4], votersOutgoing: [1, 2, 3], learners: [5], autoLeave: true });
    assertBecomes(joint, LEAVE, { voters: [2, 3, 4], learners: [5] });
    assertEquals([leavesJoint(LEAVE), leavesJoint(auto(["addNode", 1]))], [true, false]);
  });

  it("does not reset progress when an addition and a removal cancel out", () => {
    assertEquals(freshOf(ofVoters(1, 2), auto(["removeNode", 2], ["addNode", 2])), []);
    assertEquals(freshOf(ofVoters(1, 2), auto(["addNode", 3], ["removeNode", 3])), []);
  });
});

describe("An invalid change", () => {
  const joint = config({ voters: [1, 2, 3], votersOutgoing: [1, 2] });
  const double: ConfigurationIds = { ...NO_MEMBERS, voters: [1, 2, 2] };
  const errors: { readonly [K in ConfChangeError]: readonly (readonly [string, () => E.Either<string, unknown>])[] } = {
    AlreadyJoint: [[
      "enters a joint configuration twice",
      () => changeConfiguration(joint, auto(["addNode", 4], ["addNode", 5])),
    ]],
    NotJoint: [["leaves a configuration that is not joint", () => changeConfiguration(ofVoters(1, 2), LEAVE)]],
    NoVoters: [[
      "enters joint consensus without voters",
      () => changeConfiguration(NO_MEMBERS, auto(["addNode", 1], ["addNode", 2])),
    ]],
    NoVotersLeft: [
      ["removes the last voter", () => changeConfiguration(ofVoters(1), auto(["removeNode", 1]))],
      ["demotes the last voter", () => changeConfiguration(ofVoters(1), auto(["addLearnerNode", 1]))],
      [
        "removes all voters at once",
        () => changeConfiguration(ofVoters(1, 2), auto(["removeNode", 1], ["removeNode", 2])),
      ],
      ["adds a learner to an empty configuration", () => changeConfiguration(NO_MEMBERS, auto(["addLearnerNode", 1]))],
    ],
    // A simple change affects one node, so this error needs a voter list with a duplicate.
    MoreThanOneVoterChanged: [[
      "changes more than one vote",
      () => changeConfiguration(double, auto(["removeNode", 2])),
    ]],
    JointSimpleChange: [[
      "is simple while the configuration is joint",
      () => changeConfiguration(joint, auto(["addNode", 4])),
    ]],
    InvalidId: [
      ["has a non-integer ID", () =>
        changeConfiguration(ofVoters(1, 2, 3), {
          transition: "auto",
          changes: [{ type: "addNode", id: NaN }],
          context: NO_BYTES,
        })],
    ],
    InvalidConfiguration: [
      ["has a voter that is a learner", () => restoreConfiguration({ ...NO_MEMBERS, voters: [1, 2], learners: [2] })],
      [
        "has learnersNext without being joint",
        () => restoreConfiguration({ ...NO_MEMBERS, voters: [1], learnersNext: [2] }),
      ],
      [
        "has autoLeave without being joint",
        () => restoreConfiguration({ ...NO_MEMBERS, voters: [1], autoLeave: true }),
      ],
      ["lists a non-voter in learnersNext", () => restoreConfiguration({ ...joint, learnersNext: [7] })],
    ],
  };
  for (const [name, cases] of Object.entries(errors)) {
    for (const [what, attempt] of cases) {
      it(`fails with ${name} if it ${what}`, () => assertEquals(attempt(), E.left(name)));
    }
  }
});

describe("After any sequence of changes", () => {
  const change: fc.Arbitrary<ConfChange> = fc.record({
    transition: fc.constantFrom<Transition>("auto", "auto", "jointImplicit", "jointExplicit"),
    changes: fc.array(
      fc.record({
        type: fc.constantFrom<ChangeType>("addNode", "removeNode", "addLearnerNode", "updateNode"),
        id: fc.nat({ max: 6 }),
      }, { noNullPrototype: true }),
      { maxLength: 4 },
    ),
    context: fc.constant(NO_BYTES),
  }, { noNullPrototype: true });
  const histories = fc.array(change, { maxLength: 30 }).map((changes) => {
    const history: [Configuration, Configuration][] = [];
    let current = ofVoters(1, 2, 3);
    for (const change of changes) {
      const changed = changeConfiguration(current, change);
      if (E.isLeft(changed)) continue;
      history.push([current, changed.right.configuration]);
      current = changed.right.configuration;
    }
    return history;
  });

  it("voters exist, no learner votes, and learnersNext holds only outgoing voters", () => {
    always(histories, (_, { voters, votersOutgoing, learners, learnersNext }) => {
      assertGreater(voters.length, 0);
      assertEquals(learners.filter((id) => voters.includes(id) || votersOutgoing.includes(id)), []);
      assertEquals(learnersNext.filter((id) => voters.includes(id) || !votersOutgoing.includes(id)), []);
    });
  });

  it("any majority of one configuration overlaps with any majority of the next (§6)", LANDING, () => {
    always(histories, (before, after) => {
      for (const old of majorities(before)) for (const next of majorities(after)) assertNotEquals(old & next, 0);
    });
  });

  it("the resulting configuration can be restored from its five lists", () => {
    always(histories, (_, after) => assertEquals(restoreConfiguration(after), E.right(after)));
  });

  it("incoming and outgoing index the voters in members", () => {
    always(histories, (_, { voters, votersOutgoing, members, incoming, outgoing }) => {
      assertEquals([incoming.map((i) => members[i]), outgoing.map((i) => members[i])], [voters, votersOutgoing]);
      assertEquals(members, [...members].sort((a, b) => a - b));
    });
  });

  function always(
    arbitrary: typeof histories,
    holds: (before: Configuration, after: Configuration) => void,
  ): void {
    fc.assert(
      fc.property(arbitrary, (history) => {
        for (const [before, after] of history) holds(before, after);
      }),
      { seed: 1, numRuns: times(300) },
    );
  }

  // Every quorum, as a bit mask of node IDs.
  function majorities(config: Configuration): readonly number[] {
    const halves = isJoint(config) ? [config.voters, config.votersOutgoing] : [config.voters];
    const sets = Array.from({ length: 128 }, (_, bits) => bits);
    return sets.filter((bits) =>
      halves.every((voters) => voters.filter((id: NodeId) => (bits >> id) & 1).length * 2 > voters.length)
    );
  }
});

/** The change that leaves a joint configuration. */
const LEAVE: ConfChange = { transition: "auto", changes: [], context: NO_BYTES };

function auto(...changes: readonly (readonly [ChangeType, NodeId])[]): ConfChange {
  return { transition: "auto", changes: changes.map(([type, id]): Change => ({ type, id })), context: NO_BYTES };
}

function config(ids: Partial<ConfigurationIds>): Configuration {
  return configuration({ ...NO_MEMBERS, ...ids });
}

function apply(current: ConfigurationIds, change: ConfChange): Configuration {
  return right(changeConfiguration(current, change)).configuration;
}

function assertBecomes(current: ConfigurationIds, change: ConfChange, ids: Partial<ConfigurationIds>): Configuration {
  const after = apply(current, change);
  assertEquals(after, config(ids));
  return after;
}

function freshOf(current: ConfigurationIds, change: ConfChange): readonly NodeId[] {
  const changed = changeConfiguration(current, change);
  return E.isRight(changed) ? changed.right.fresh : [];
}
