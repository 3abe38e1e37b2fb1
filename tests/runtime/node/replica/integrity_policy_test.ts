import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { digestMark } from "../../../../core/marks/mark.ts";
import { findDivergence } from "../../../../core/marks/repair.ts";
import { checkPeriodMs } from "../../../../core/marks/schedule.ts";
import {
  decodeDigests,
  decodeRequest,
  encodeDigests,
} from "../../../../effects/runtime/node/replica/integrity_requests.ts";

/** Each string is a node, each character its digest at that index, and a space is no digest. Nodes 1 to 3 vote. Capitals mark a copy. */
function compare(...nodes: readonly string[]) {
  const marks = (text: string) => [...text].flatMap((digest, index) => digest === " " ? [] : digestMark(index, digest));
  const reports = nodes.map((text, i) =>
    [i + 1, { marks: marks(text.toLowerCase()), choice: "", isCopy: /[A-Z]/.test(text) }] as const
  );
  const found = findDivergence(new Map(reports), [1, 2, 3], -1);
  return found && { index: found.index, majority: found.majority, differing: found.differing };
}

describe("replica comparison", () => {
  it("compares only equal indexes", () => assertEquals(compare("ab", " bc", "a  d"), null));

  it("prefers an index with a majority to a later one without", () => {
    assertEquals(compare("ab", "a", "xy"), { index: 0, majority: [1, 2], differing: [3] });
  });

  it("does not let learners outvote a voter", () => {
    assertEquals(compare("a", "x", "", "x", "x"), { index: 0, majority: [], differing: [1, 2, 4, 5] });
  });

  it("counts a copy as no witness, but lets witnesses outvote it", () => {
    assertEquals(compare("x", "a", "X")?.majority, []);
    assertEquals(compare("a", "a", "X")?.majority, [1, 2]);
  });

  it("stretches the period by powers of two", () => {
    assertEquals([0, 600, 601, 5000].map((ms) => checkPeriodMs(60_000, ms) / 60_000), [1, 1, 2, 16]);
  });

  it("ignores digests from another version and malformed messages", () => {
    const report = { digests: new Map([[300, "abc"]]), isCopy: true };
    const bytes = encodeDigests("v1", report);
    assertEquals([decodeDigests("v1", bytes), decodeDigests("v2", bytes)], [report, null]);
    for (let size = 0; size < bytes.length; size++) assertEquals(decodeDigests("v1", bytes.subarray(0, size)), null);
    for (const bad of [[], [0], [0, 1], [0, 2, 1], [0, 3], [0, 1, 255]]) {
      assertEquals(decodeRequest(Uint8Array.from(bad)), null);
    }
  });
});
