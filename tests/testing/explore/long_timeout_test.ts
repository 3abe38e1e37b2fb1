import { assertEquals } from "@std/assert";
import { explore } from "../../../effects/testing/explore/explore.ts";
import { longTest } from "../../support/long.ts";
import { LONG_TIMEOUT } from "./long_timeout.ts";

for (const [name, bounds] of Object.entries(LONG_TIMEOUT)) {
  longTest(`${name} with a long timeout violate no invariant`, async () => {
    const { counterexample, exhausted } = await explore(bounds);
    assertEquals([counterexample?.sentence, exhausted], [undefined, true]);
  });
}
