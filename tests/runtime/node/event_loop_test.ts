/** When the event loop schedules a turn. */
import { assertEquals } from "@std/assert";
import { bootstrap, type Message, options } from "../../../core/mod.ts";
import { SimulatedClock } from "../../../effects/runtime/clock/simulated_clock.ts";
import { EventLoop } from "../../../effects/runtime/node/event_loop.ts";
import { right } from "../../either.ts";

const TICK: Message = { type: "Tick", random: 0.5 };

/** A running loop whose handler turns each client request into a message. */
function running() {
  const clock = new SimulatedClock();
  const loop = new EventLoop(right(bootstrap({ id: 1, options: right(options({})) }, [1, 2, 3])), clock, null);
  const requests: Message[] = [];
  const duringFlush: (() => void)[] = [];
  loop.begin({
    submitRequests: () => requests.splice(0).forEach((request) => loop.deliver(request)),
    hasRequests: () => requests.length > 0,
    accepts: () => true,
    runEffect: () => {},
    refused: () => {},
    flush: () => duringFlush.splice(0).forEach((work) => work()),
    stop: () => {},
  }, []);
  const ask = (): void => {
    requests.push(TICK);
    loop.wake();
  };
  return { ask, clock, duringFlush, loop };
}

Deno.test("a message delivered during a turn is stepped in that turn", async () => {
  const { ask, clock, loop } = running();
  ask();
  await clock.advance(1);
  assertEquals(loop.counters, { turns: 1, messages: 1, refused: 0 });
});

Deno.test("a scheduled turn is skipped if a synchronous one ran first", async () => {
  const { clock, loop } = running();
  loop.deliver(TICK);
  loop.runNow(() => loop.deliver(TICK));
  await clock.advance(1);
  assertEquals(loop.counters, { turns: 1, messages: 2, refused: 0 });
});

Deno.test("a request made during a turn is submitted in the next", async () => {
  const { ask, clock, duringFlush, loop } = running();
  duringFlush.push(ask);
  loop.deliver(TICK);
  await clock.advance(1);
  assertEquals(loop.counters, { turns: 2, messages: 2, refused: 0 });
});
