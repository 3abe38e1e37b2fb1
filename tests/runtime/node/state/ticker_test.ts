import { assertEquals } from "@std/assert";
import { bootstrap, type Message, type Node, options, step } from "../../../../core/mod.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { Ticker, type TickerParts } from "../../../../effects/runtime/node/state/ticker.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { right } from "../../../support/either.ts";

function nodeOf(role: "follower" | "leader"): Node {
  const settings = right(options({ electionTick: 10 }));
  const node = right(bootstrap({ id: 1, options: settings }, [1]));
  if (role === "follower") return node;
  let [current, outbox] = step(node, { type: "Campaign" });
  for (let i = 0; i < 2; i++) {
    for (const effect of outbox) {
      if (effect.type !== "Persist") continue;
      for (const message of effect.then) [current, outbox] = step(current, message);
    }
  }
  return current;
}

/** A stub engine that records the time of each tick. */
function counting(
  clock: SimulatedClock,
  node: Node,
): Pick<TickerParts, "engine" | "deliver"> & { readonly ticks: number[] } {
  const ticks: number[] = [];
  const deliver = (message: Message): void => {
    if (message.type === "Tick") ticks.push(Math.round(clock.now()));
  };
  return { engine: { node }, deliver, ticks };
}

/** A clock that jumps, as after a pause of the process. */
class JumpingClock extends SimulatedClock {
  jump = 0;

  override now(): number {
    return super.now() + this.jump;
  }
}

Deno.test("ticks are delivered at a steady rate", async () => {
  const clock = new SimulatedClock();
  const { deliver, engine, ticks } = counting(clock, nodeOf("follower"));
  const ticker = new Ticker({
    engine,
    deliver,
    writes: () => [],
    isTimerStopped: () => false,
    clock,
    random: seededRandom(1),
    tickMs: 100,
    onTick: () => {},
  });
  await clock.advance(1_000);
  ticker.stop();
  await clock.advance(1_000);
  assertEquals(ticks, [100, 200, 300, 400, 500, 600, 700, 800, 900, 1_000]);
});

Deno.test("a fractional tick interval causes no missed ticks or extra wake-ups", async () => {
  const clock = new SimulatedClock();
  await clock.advance(1_254.9516842059786);
  const { deliver, engine, ticks } = counting(clock, nodeOf("follower"));
  let wakes = 0;
  const ticker = new Ticker({
    engine,
    deliver,
    writes: () => [],
    isTimerStopped: () => false,
    clock,
    random: seededRandom(1),
    tickMs: 100 / 3,
    onTick: () => wakes++,
  });
  await clock.runUntil(() => wakes > 1_000, 10_001);
  ticker.stop();
  assertEquals([ticks.length, wakes], [300, 300]);
});

Deno.test("after a long pause, leaders and followers get only one missed tick", async () => {
  for (const role of ["follower", "leader"] as const) {
    const clock = new JumpingClock();
    const { deliver, engine, ticks } = counting(clock, nodeOf(role));
    const ticker = new Ticker({
      engine,
      deliver,
      writes: () => [],
      isTimerStopped: () => false,
      clock,
      random: seededRandom(1),
      tickMs: 100,
      onTick: () => {},
    });
    clock.jump = 60_000;
    await clock.advance(100);
    assertEquals(ticks.length, 1, role);
    await clock.advance(500);
    assertEquals(ticks.length, 6, role); // the normal rate resumes
    ticker.stop();
  }
});

Deno.test("after a short pause, all missed ticks are delivered", async () => {
  const clock = new JumpingClock();
  const { deliver, engine, ticks } = counting(clock, nodeOf("follower"));
  const ticker = new Ticker({
    engine,
    deliver,
    writes: () => [],
    isTimerStopped: () => false,
    clock,
    random: seededRandom(1),
    tickMs: 100,
    onTick: () => {},
  });
  clock.jump = 350;
  await clock.advance(100);
  ticker.stop();
  assertEquals(ticks.length, 4);
});
