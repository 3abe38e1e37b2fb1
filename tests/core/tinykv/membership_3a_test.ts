// TinyKV's part 3A: changes of the configuration (§6).
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { decodeConfChange, type NodeId, proposeConfChange } from "../../../core/mod.ts";
import {
  addNode,
  appendResponse,
  assertRole,
  becomeLeader,
  entries,
  logOf,
  Member,
  propose,
  RawNode,
  removeNode,
  textOf,
  timeoutNow,
  voteResponse,
} from "./harness.ts";

describe("TinyKV 3A: membership changes", () => {
  it("TestAddNode3A", () => {
    const member = new Member(1, { members: [1] });
    member.step({ type: "ApplyConfChange", change: addNode(2) });
    assertEquals(member.node.configuration.members, [1, 2]);
  });

  // TinyKV's second row empties the configuration. Here, as in etcd, the last voter cannot be removed, because nothing
  // could be committed afterwards.
  it("TestRemoveNode3A", () => {
    const member = new Member(1, { members: [1, 2] });
    member.step({ type: "ApplyConfChange", change: removeNode(2) });
    assertEquals(member.node.configuration.members, [1]);
    assertEquals(member.refusalOf({ type: "ApplyConfChange", change: removeNode(1) }), {
      type: "Fault",
      reason: { type: "ConfChangeNotApplicable", error: "NoVotersLeft" },
    });
  });

  it("TestCommitAfterRemoveNode3A", () => {
    const member = new Member(1, { members: [1, 2], options: { electionTick: 5 } });
    becomeLeader(member);
    member.step(propose(proposeConfChange(removeNode(2))));
    assertEquals(member.nextEntries(), []);
    member.step(propose("hello"));
    member.step(appendResponse({ from: 2, to: 1, term: 1 }, 2));
    const committed = member.nextEntries();
    assertEquals(committed.map(({ type }) => type), ["normal", "confChangeV2"]);
    assertEquals(committed.map(({ data }) => data.length > 0), [false, true]);
    // With one voter fewer, the leader alone is a majority.
    member.step({ type: "ApplyConfChange", change: removeNode(2) });
    assertEquals(member.nextEntries(), entries("3:1 hello"));
  });

  describe("TestTransferNonMember3A", () => {
    for (const term of [0, 1]) {
      it(`in term ${term}`, () => {
        const member = new Member(1, { members: [2, 3, 4], options: { electionTick: 5 }, hardState: { term } });
        member.step(timeoutNow({ from: 2, to: 1, term }));
        member.step(voteResponse({ from: 2, to: 1, term }, true));
        member.step(voteResponse({ from: 3, to: 1, term }, true));
        assertRole(member, "follower", term);
        assertEquals(member.readOutbox(), []);
      });
    }
  });

  it("TestRawNodeProposeAndConfChange3A", () => {
    const rawNode = new RawNode(new Member(1, { members: [1] }));
    rawNode.advance(rawNode.ready());
    const idle = rawNode.ready();
    assertEquals([idle.hardState, idle.entries], [O.none, []]);
    rawNode.step({ type: "Campaign" });
    assertEquals(leadIn(rawNode), O.some(1));
    rawNode.step(propose("somedata"));
    const change = proposeConfChange(addNode(1));
    rawNode.step(propose(change));
    const [data, confChange] = logOf(rawNode.member).slice(-2);
    assertEquals(textOf(data), "somedata");
    assertEquals([confChange.type, confChange.data], ["confChangeV2", change.data]);
  });

  it("TestRawNodeProposeAddDuplicateNode3A", () => {
    const rawNode = new RawNode(new Member(1, { members: [1] }));
    rawNode.advance(rawNode.ready());
    rawNode.step({ type: "Campaign" });
    assertEquals(leadIn(rawNode), O.some(1));
    rawNode.advance(rawNode.ready());

    const proposed = [addNode(1), addNode(1), addNode(2)];
    for (const change of proposed) {
      rawNode.step(propose(proposeConfChange(change)));
      const ready = rawNode.ready();
      for (const entry of ready.committedEntries) {
        const committed = decodeConfChange(entry);
        if (E.isRight(committed)) rawNode.step({ type: "ApplyConfChange", change: committed.right });
      }
      rawNode.advance(ready);
    }
    const { disk: { log }, node: { configuration } } = rawNode.member;
    const stored = log.slice(log.last.index - 2, log.last.index);
    assertEquals(stored.map(({ type }) => type), ["confChangeV2", "confChangeV2", "confChangeV2"]);
    assertEquals(stored.map(({ data }) => data), proposed.map((change) => proposeConfChange(change).data));
    assertEquals(configuration.members, [1, 2]);
  });
});

/** The leader according to the batch's soft state. */
function leadIn(rawNode: RawNode): O.Option<NodeId> {
  const { softState } = rawNode.ready();
  return O.isSome(softState) ? softState.value.lead : O.none;
}
