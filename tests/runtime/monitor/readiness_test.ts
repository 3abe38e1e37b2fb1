// `/ready` while all nodes migrate their state.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { readinessCheck } from "../../../effects/runtime/http/readiness.ts";
import { SimulatedClock } from "../../../mod.ts";

function probed() {
  const facts = { canRead: true, isConnected: true, activity: undefined as string | undefined };
  const node = {
    barrier: () => Promise.resolve(facts.canRead ? E.right(1) : E.left("Timeout")),
    status: () => ({
      id: 1,
      configuration: { voters: [1, 2, 3] },
      members: [1, 2, 3].map((id) => ({ id, connected: facts.isConnected })),
      machine: { activity: facts.activity },
    }),
  };
  const isReady = readinessCheck(node as never, new SimulatedClock());
  return (changes: Partial<typeof facts>) => {
    Object.assign(facts, changes);
    return isReady();
  };
}

Deno.test("a ready node stays ready during a switch, until it loses its peers", async () => {
  const after = probed();
  const results = [
    await after({}),
    await after({ canRead: false, activity: "switch" }),
    await after({ isConnected: false }),
  ];
  assertEquals(results, [true, true, false]);
});

Deno.test("neither a switch in a node's backlog nor its own trial counts as ready", async () => {
  assertEquals(await probed()({ canRead: false, activity: "switch" }), false);
  const after = probed();
  assertEquals([await after({}), await after({ canRead: false, activity: "trial" })], [true, false]);
});
