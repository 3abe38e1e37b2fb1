import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { describeEntry, isSameEntry } from "../../../effects/checks/entries.ts";
import { firstMismatch, firstMissing, firstReplaced, holds } from "../../../effects/checks/invariants/logs.ts";
import { entry, follower, leader, logOf } from "./history.ts";

describe("isSameEntry()", () => {
  it("compares index, term, type and data", () => {
    assertEquals(isSameEntry(entry(1, 1), entry(1, 1)), true);
    assertEquals(isSameEntry(entry(1, 1, 5), entry(2, 1, 5)), false);
    assertEquals(isSameEntry(entry(1, 1, 5), entry(1, 2, 5)), false);
    assertEquals(isSameEntry(entry(1, 1, 5), entry(1, 1, 6)), false);
    assertEquals(isSameEntry(entry(1, 1), { ...entry(1, 1), type: "empty" }), false);
    assertEquals(isSameEntry(entry(1, 1), { ...entry(1, 1), data: new Uint8Array(2) }), false);
  });

  it(
    "has a text form that shows the same fields",
    () => assertEquals(describeEntry(entry(3, 2, 9)), "3/2 normal [9]"),
  );
});

describe("firstMismatch()", () => {
  it("is 0 where logs agree on no term, on all entries, or have none in common", () => {
    assertEquals(firstMismatch(logOf([1, 1]), logOf([2, 2, 2])), 0);
    assertEquals(firstMismatch(logOf([1, 1, 2]), logOf([1, 1])), 0);
    assertEquals(firstMismatch(logOf([1, 1]), logOf([2], { index: 7, term: 1 })), 0);
  });

  it("is the first index that differs before one that agrees", () => {
    assertEquals(firstMismatch(logOf([1, 1, 3]), logOf([1, 2, 3, 3])), 2);
    assertEquals(firstMismatch(logOf([1]).append([entry(2, 1, 9)]), logOf([1, 1, 1])), 2);
  });
});

describe("firstReplaced()", () => {
  it("accepts appends and compaction", () => {
    assertEquals(firstReplaced(logOf([1, 1]), logOf([1, 1, 2])), 0);
    assertEquals(firstReplaced(logOf([1, 1]), logOf([1, 1]).compact(2)), 0);
  });

  it("detects overwritten and truncated entries", () => {
    assertEquals(firstReplaced(logOf([1, 1]), logOf([1, 2, 2])), 2);
    assertEquals(firstReplaced(logOf([1, 1]), logOf([1])), 2);
  });
});

describe("holds()", () => {
  it("finds an entry in a log, or under a snapshot", () => {
    const log = logOf([1, 1, 2], { index: 4, term: 1 });
    assertEquals([entry(2, 9), entry(4, 1), entry(6, 1), entry(7, 2)].map((at) => holds(log, at)), [
      true,
      true,
      true,
      true,
    ]);
    assertEquals([entry(4, 2), entry(6, 2), entry(8, 2)].map((at) => holds(log, at)), [false, false, false]);
  });
});

describe("firstMissing()", () => {
  it("is the first committed index that the leader lacks", () => {
    const other = follower(1, { term: 1, log: logOf([1, 1]), commit: 2 });
    assertEquals(firstMissing(leader(2, { term: 2, log: logOf([1, 1, 2]) }), other), 0);
    assertEquals(firstMissing(leader(2, { term: 2, log: logOf([1]) }), other), 2);
    assertEquals(firstMissing(leader(2, { term: 2, log: logOf([1, 2]) }), other), 2);
  });

  it("ignores a deposed leader", () => {
    const other = follower(1, { term: 3, log: logOf([1, 1]), commit: 2 });
    assertEquals(firstMissing(leader(2, { term: 2, log: logOf([1]) }), other), 0);
  });
});
