import { assertEquals } from "@std/assert";
import { turnTime } from "../../../effects/base/clock/clock.ts";

Deno.test("turnTime() reads the clock once per burst of microtasks", async () => {
  let time = 0;
  const turn = turnTime({ now: () => ++time });
  const ready = Array.from({ length: 3 }, () => Promise.resolve().then(() => turn.now()));
  assertEquals(await Promise.all(ready), [1, 1, 1]);
  assertEquals([turn.now(), turn.now()], [2, 2]);
});
