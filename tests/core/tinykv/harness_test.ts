import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { append, assertRole, entries, heartbeat, logOf, Member, propose } from "./harness.ts";

describe("TinyKV test harness", () => {
  it("a member's writes are durable before its next input", () => {
    const member = new Member(1, { members: [1] });
    member.step({ type: "Campaign" });
    member.step(propose("x"));
    const { disk, node } = member;
    assertEquals(disk.hardState, { term: 1, vote: O.some(1), commit: 2 });
    assertEquals(disk.log.slice(1, 2), entries("1:1", "2:1 x"));
    assertEquals([node.stable, node.commit, node.applied], [2, 2, 0]);
    assertEquals(member.nextEntries(), entries("1:1", "2:1 x"));
    assertEquals(member.node.applied, 2);
  });

  it("a member recovers its vote and log from its disk", () => {
    const before = new Member(1, { members: [1, 2] });
    before.step(append({ from: 2, to: 1, term: 3 }, { entries: entries("1:3 x"), commit: 1 }));
    const { hardState, log } = before.disk;
    assert(hardState !== null, "a hard state was written");
    const after = new Member(1, { members: [1, 2], hardState, log: log.slice(1, log.last.index) });
    assertRole(after, "follower", 3);
    assertEquals(logOf(after), entries("1:3 x"));
    assertEquals(after.nextEntries(), entries("1:3 x"));
  });

  it("an unexpected fault throws", () => {
    const member = new Member(1, { members: [1, 2] });
    assertThrows(() => member.step(heartbeat({ from: 2, to: 1, term: 1 }, 5)), Error, "CommitBeyondLog");
  });
});
