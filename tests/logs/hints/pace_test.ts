// A verdict about waiting considers the log's times, and leaders that do not last get a hint.
import { assertEquals, assertMatch } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message } from "../../../core/mod.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { checkLog, type RecordedLog, recordLog } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";

const IDS = [1, 2, 3];
const OPTIONS = { ...DEFAULT_OPTIONS, preVote: true, checkQuorum: true };

/** A handwritten shell for three nodes, in simulated time. */
class Shell {
  readonly clock = new SimulatedClock();
  readonly log: RecordedLog;
  writeMs = 2;
  isDelivered = (_message: Message): boolean => true;
  readonly #nodes = IDS.map((id) => right(bootstrap({ id, options: OPTIONS }, IDS)));
  readonly #random = seededRandom(1);

  constructor({ hasTimes = true } = {}) {
    this.log = recordLog(hasTimes ? { now: () => this.clock.date() } : {});
  }

  async tick(count: number, intervalMs: number, ids = IDS): Promise<void> {
    for (let i = 0; i < count; i++) {
      for (const id of ids) this.give(id, { type: "Tick", random: this.#random.next() });
      await this.clock.advance(intervalMs);
    }
  }

  give(id: number, message: Message): void {
    const [node, outbox] = this.log.step(this.#nodes[id - 1], message);
    this.#nodes[id - 1] = node;
    const deliver = (ms: number, one: Message): void => {
      if (this.isDelivered(one)) this.clock.after(ms, () => this.give("to" in one ? one.to : id, one));
    };
    for (const effect of outbox) {
      if (effect.type === "Send") deliver(1, effect.message);
      if (effect.type === "Persist") effect.then.forEach((one) => deliver(this.writeMs, one));
      if (effect.type === "Apply") deliver(0, { type: "Applied", index: effect.entries.at(-1)!.index });
    }
  }

  /** Starts a write that ends only after the log. */
  beginSlowWrite(): void {
    this.writeMs = 60_000;
    for (const id of IDS) this.give(id, { type: "Campaign" });
  }

  hints() {
    return right(checkLog(this.log.lines)).hints;
  }

  brokenRules(): readonly string[] {
    return this.hints().map(({ kind }) => kind).filter((kind) => kind.startsWith("host-rule"));
  }
}

landingTest("ticks that speed up are blamed, and not the write that they overtake", async () => {
  const shell = new Shell();
  await shell.tick(40, 30);
  shell.beginSlowWrite();
  await shell.tick(60, 1);
  assertEquals(shell.brokenRules(), ["host-rule-6"]);
  assertMatch(shell.hints()[0].message, /too fast: 60 in 59 ms, but after its start one every 30 ms/);
});

landingTest("a write is overdue after five election timeouts, and half a second if the times are real", async () => {
  const cases = [[1, 60, false], [1, 510, true], [30, 49, false], [30, 51, true], [0, 51, true]] as const;
  for (const [tickMs, ticks, isOverdue] of cases) {
    const shell = new Shell();
    await shell.tick(40, tickMs);
    shell.beginSlowWrite();
    await shell.tick(ticks, tickMs);
    assertEquals([...new Set(shell.brokenRules())], isOverdue ? ["host-rule-2"] : [], `${ticks} ticks of ${tickMs} ms`);
  }
});

landingTest("a shell that makes up for the ticks of a pause breaks no rule", async () => {
  const shell = new Shell();
  await shell.tick(40, 30);
  await shell.clock.advance(60 * 30);
  shell.beginSlowWrite();
  await shell.tick(60, 0);
  assertEquals(shell.brokenRules(), []);
});

landingTest("a node is not short of ticks because a peer's are faster", async () => {
  const shell = new Shell();
  await shell.tick(40, 100);
  await shell.tick(90, 1, [1, 2]);
  assertEquals(shell.brokenRules(), []);
});

landingTest("leaders that never last get a hint, with or without times, unless one lasts in the end", async () => {
  for (const hasTimes of [true, false]) {
    const shell = new Shell({ hasTimes });
    // Each follower gets one heartbeat in a term, so no hint can name a cause.
    const seen = new Set<string>();
    shell.isDelivered = (message) =>
      message.type !== "Heartbeat" || seen.size < seen.add(`${message.to} ${message.term}`).size;
    await shell.tick(350, 30);
    assertEquals(shell.hints().map(({ kind }) => kind), ["frequent-elections"]);
    shell.isDelivered = () => true;
    await shell.tick(80, 30);
    assertEquals(shell.hints().filter(({ kind }) => kind === "frequent-elections"), []);
  }
});
