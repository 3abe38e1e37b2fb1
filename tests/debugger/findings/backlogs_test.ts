import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { backlogs } from "../../../effects/debugger/findings/backlog_facts.ts";
import type { RecordedCluster } from "../../../effects/debugger/findings/recorded_cluster.ts";
import { ROLE_NAMES } from "../../../effects/wire/names.ts";

/** Whether a leader that keeps this backlog for five seconds is reported as overloaded. */
function isOverloaded(entries: number, kib: number, commitsPerSecond: number, isInBursts = false): boolean {
  const column = (valueAt: (second: number) => number) => Array.from({ length: 11 }, (_, i) => valueAt(i / 2));
  const columns = {
    at: column((second) => isInBursts ? 900 * Math.floor(second) + 10 * (second % 1) : 1_000 * second),
    commit: column((second) => commitsPerSecond * second),
    node: column(() => 0),
    role: column(() => ROLE_NAMES.code("leader")),
  };
  const steps = {
    unapplied: column((second) => isInBursts && second % 1 > 0 ? 0 : entries),
    unappliedKib: column(() => kib),
  };
  const cluster = { steps, timeline: { columns, length: columns.at.length, nodes: [1] }, timeoutMs: 1_000 };
  return [...backlogs(cluster as unknown as RecordedCluster)].length > 0;
}

describe("a leader's backlog", () => {
  it("is an overload if it is long and commits quickly", () => assertEquals(isOverloaded(500, 50, 1_000), true));
  it("is an overload if it has few but merged entries", () => assertEquals(isOverloaded(90, 5_000, 130), true));
  it("is no overload if it is small", () => assertEquals(isOverloaded(64, 10, 1_000), false));
  it("is no overload if each burst is done at once", () => assertEquals(isOverloaded(500, 50, 1_000, true), false));
  it("is no overload if it hardly commits", () => assertEquals(isOverloaded(90, 5_000, 20), false));
});
