/** Progress bars of the replay commands, which appear only on a terminal. */
import { assert, assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message } from "../../../core/mod.ts";
import { runOf } from "../../../effects/recording/run.ts";
import { linesOfRuns } from "../../../effects/recording/write_run.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { type Drawn, DrawnBars } from "../terminal/drawn_bars.ts";
import { type CommandResult, inFolder, runWith } from "./command_line.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** The number of steps per recording. */
const STEPS = 2_000;

/** Runs `body` in a directory with recordings of two nodes that receive only ticks. */
async function withLongRecordings(body: (folder: string, bytes: number) => Promise<void>): Promise<void> {
  await inFolder(async (folder) => {
    await Deno.mkdir(`${folder}/long`);
    const ticks = Array.from({ length: STEPS }, (): Message => ({ type: "Tick", random: 0.5 }));
    for (const id of [1, 2]) {
      const node = right(bootstrap({ id, options: { ...DEFAULT_OPTIONS, electionTick: 50_000 } }, [1, 2, 3]));
      await Deno.writeTextFile(`${folder}/long/${id}.jsonl`, `${linesOfRuns([runOf(node, ticks)]).join("\n")}\n`);
    }
    await body(folder, (await Deno.stat(`${folder}/long/1.jsonl`)).size);
  });
}

/** Runs the CLI on a fake terminal whose clock advances one second per reading. */
async function runOnTerminal(
  ...args: readonly string[]
): Promise<{ readonly ran: CommandResult; readonly bars: DrawnBars }> {
  const bars = new DrawnBars(1_000);
  return { ran: await runWith({ terminal: true, drawing: bars }, ...args), bars };
}

/** The progress values that a bar displayed. */
function progressValues(drawn: readonly Drawn[]): readonly number[] {
  return drawn.flatMap((one) => "done" in one ? [one.done] : []);
}

landingTest("diff shows one bar for reading both recordings and for comparing them", async () => {
  await withLongRecordings(async (folder, bytes) => {
    const path = `${folder}/long/1.jsonl`;
    const { bars: { drawn, started }, ran } = await runOnTerminal("diff", path, path);
    assertEquals([ran.code, ran.err, started], [0, "", 1]);
    const [first] = drawn;
    assert(first.what === "start", first.what);
    assertEquals(first.total, 3 * bytes);
    const done = progressValues(drawn);
    assertEquals(done, done.toSorted((a, b) => a - b));
    const comparing = done.filter((bytesDone) => bytesDone > 2 * bytes);
    assert(comparing.length >= STEPS / 256 && comparing.every((bytesDone) => bytesDone <= 3 * bytes), String(done));
    assertEquals(drawn.at(-1), { what: "stop" });
  });
});

landingTest("diff shows the comparison of two versions as well", async () => {
  await withLongRecordings(async (folder, bytes) => {
    const { bars, ran } = await runOnTerminal("diff", `${folder}/long`, "--with", `${folder}/second_vote.js`);
    assertEquals(ran.code, 0);
    const [first] = bars.drawn;
    assert(first.what === "start", first.what);
    assertEquals(first.total, 4 * bytes);
    assertEquals(bars.started, 1);
    const done = progressValues(bars.drawn);
    assert(done.some((bytesDone) => bytesDone > bytes && bytesDone < 2 * bytes), done.join(" "));
    assertEquals(done, done.toSorted((a, b) => a - b));
  });
});

landingTest("fork shows progress for reading and then for simulating", async () => {
  await withLongRecordings(async (folder) => {
    const one = await runOnTerminal("fork", `${folder}/long/1.jsonl`, "--at", "20", "--out", `${folder}/one.jsonl`);
    const last = one.bars.drawn.findLast((drawn) => drawn.what === "start");
    assert(last?.what === "start", `${last?.what}`);
    assertEquals([one.ran.code, last.total], [0, STEPS]);
    const all = await runOnTerminal("fork", `${folder}/long`, "--at", "20", "--out", `${folder}/all`);
    const begin = all.bars.drawn.findLastIndex((drawn) => drawn.what === "start");
    const start = all.bars.drawn[begin];
    assert(start.what === "start", start.what);
    assertEquals([all.ran.code, start.total], [0, 4 * STEPS - 20]);
    assert((progressValues(all.bars.drawn.slice(begin)).at(-1) ?? 0) > 2 * STEPS, "writing is work too");
    assertEquals(all.bars.drawn.at(-1), { what: "stop" });
  });
});

test("shrink shows its attempts", async () => {
  await withLongRecordings(async (folder) => {
    const args = ["shrink", `${folder}/cut/3.jsonl`, "--check", `${folder}/check.js`, "--out", `${folder}/less`];
    const { bars, ran } = await runOnTerminal(...args, "--tries", "500");
    assertEquals(ran.code, 0);
    const tries = bars.drawn.findLast((drawn) => drawn.what === "start");
    assert(tries?.what === "start", `${tries?.what}`);
    assertEquals(tries.total, 500);
    assertEquals(bars.drawn.at(-1), { what: "stop" });
  });
});

landingTest("export shows progress unless it prints to the terminal", async () => {
  await withLongRecordings(async (folder, bytes) => {
    const path = `${folder}/long`;
    const { bars, ran } = await runOnTerminal("export", path, "--out", `${folder}/copies`);
    assertEquals([ran.code, bars.started], [0, 1]);
    const [first] = bars.drawn;
    assert(first.what === "start", first.what);
    assertEquals(first.total, 2 * bytes);
    const piped = await runOnTerminal("export", `${path}/1.jsonl`);
    assertEquals([piped.ran.code, piped.bars.started], [0, 1]);
    const printed = new DrawnBars(1_000);
    const { code } = await runWith({ terminal: true, drawing: printed, prints: true }, "export", `${path}/1.jsonl`);
    assertEquals([code, printed.drawn.length], [0, 0]);
  });
});

landingTest("a progress bar is removed when the work fails", async () => {
  await withLongRecordings(async (folder) => {
    const [sound, cut] = [`${folder}/long/1.jsonl`, `${folder}/long/2.jsonl`];
    const text = await Deno.readTextFile(sound);
    await Deno.writeTextFile(cut, text.slice(0, text.length - 100));
    for (const args of [["diff", sound, cut], ["export", `${folder}/long`, "--out", `${folder}/copies`]]) {
      const { bars, ran } = await runOnTerminal(...args);
      assertEquals([ran.code, bars.started], [2, 1], args[0]);
      assertEquals(bars.drawn.at(-1), { what: "stop" }, args[0]);
    }
  });
});
