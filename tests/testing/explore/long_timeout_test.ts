import { assertEquals } from "@std/assert";
import { explore } from "../../../effects/testing/explore/explore.ts";
import { landingTest } from "../../support/tiers.ts";
import { LONG_TIMEOUT } from "./long_timeout.ts";
import { PRESETS } from "../../../effects/testing/explore/presets.ts";
import { step } from "../../../core/mod.ts";

for (const [name, bounds] of Object.entries(LONG_TIMEOUT)) {
  landingTest(`${name} with a long timeout violate no invariant`, async () => {
    const { counterexample, exhausted } = await explore(bounds);
    assertEquals([counterexample?.sentence, exhausted], [undefined, true]);
  });
}

Deno.test("a long promise alone does not change the hosts of a preset", async () => {
  const { bounds } = PRESETS.resets;
  const options = { ...bounds.options, promiseMs: 30_000 };
  const reported = new Set<boolean | undefined>();
  await explore({ ...bounds, nodes: 2, options }, {
    maxStates: 50,
    step(node, message) {
      if (message.type === "OwnStatus") reported.add(message.hasLongTimeout);
      return step(node, message);
    },
  });
  assertEquals([...reported], [undefined]);
});
