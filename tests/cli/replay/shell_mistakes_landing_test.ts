// `replay` and `explain` begin with the mistake of a small shell, and blame nothing that its log excludes.
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { main } from "../../../effects/cli.ts";
import { recordLog } from "../../../effects/recorder/mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { CapturedOutput } from "../captured_output.ts";
import { fresh, logsOfShell, type Mistake, restarted } from "./small_shell.ts";

const AS_JSON: Mistake = { wire: (message) => JSON.parse(JSON.stringify(message)) };

/** Each mistake, the first two lines of its report, and the exit code of `replay --allow-missing`. */
const MISTAKES: Readonly<Record<string, readonly [Mistake, RegExp, number]>> = {
  "sends plain JSON": [AS_JSON, /malformed Append: entries\.0\.data must be a Uint8Array.*\n.*peerMessageFor/, 1],
  "proposes a string": [{ command: "a" }, /malformed Propose: entries\.0\.data .*"a".*\n.*TextEncoder/, 1],
  "ticks without random": [{ tick: () => ({ type: "Tick" }) }, /malformed Tick: random.*\n.*Math\.random/, 1],
  "ticks with milliseconds": [{ tick: (random) => ({ type: "Tick", random: 150 + random }) }, /random out of/, 1],
  "misspells a type": [{ tick: (random) => ({ type: "tick", random }) }, /"tick", instead of "Tick"/, 1],
  "delivers the effect": [{ wire: (message) => ({ type: "Send", message }) }, /the effect Send in place/, 1],
  "delivers to the wrong node": [{ receiver: (to) => to % 3 + 1 }, /addressed to node/, 1],
  "forgets Send": [{ skips: "Send" }, /into Send, and none arrives.*\n.*Carry out every Send/, 0],
  "forgets Persist": [{ skips: "Persist" }, /host-rule-2.*\n.*Persist\.then/, 1],
  "sends nothing of Persist.then": [
    { skipsInThen: (message) => "to" in message && message.to !== message.from },
    /into Persist\.then, and none arrives/,
    0,
  ],
  "forgets Applied": [{ skips: "Apply" }, /gets no Applied in/, 1],
  "reports a count as Applied": [{ applied: () => 1 }, /gets no Applied for index 2/, 1],
  "restarts empty": [{ restart: () => fresh(2) }, /restarts empty.*\n.*bootstrap only for a new node/, 1],
  "reuses one tick": [
    {
      tick: () => ({ type: "Tick", random: 0.5 }),
      ticksPerRound: (id, round) => Number(id === 2 || round > 1),
      restart: restarted,
    },
    /has random 0\.5.*\n.*fresh random/,
    0,
  ],
  "forgets the timer after a restart": [
    { restart: restarted, ticksPerRound: (id, round) => Number(id !== 2 || round <= 45) },
    /node 2 gets no Tick after its restart/,
    0,
  ],
  "starts a second timer": [{ ticksPerRound: (id, round) => id === 2 && round > 20 ? 2 : 1 }, /\n.*Stop a timer/, 0],
};

async function run(logs: readonly string[], ...args: readonly string[]): Promise<{ code: number; out: string }> {
  const folder = tempDirectory();
  const files = logs.map((_, i) => `${folder}/${i}.jsonl`);
  await Promise.all(logs.map((text, i) => Deno.writeTextFile(files[i], text)));
  const output = new CapturedOutput();
  const code = await main([...args, ...files], output);
  return { code, out: output.lines.join("\n") };
}

function beginningOf(out: string): string {
  return out.split("\n").filter((line) => !line.startsWith("Joined ")).slice(0, 2).join("\n");
}

for (const [name, [mistake, beginning, code]] of Object.entries(MISTAKES)) {
  Deno.test(`the reports begin with the cause if a shell ${name}`, async () => {
    for (const hasTimes of [true, false]) {
      const logs = logsOfShell(mistake, { hasTimes });
      const replayed = await run(logs, "replay", "--allow-missing");
      assertEquals(replayed.code, code);
      for (const { out } of [replayed, await run(logs, "explain")]) {
        assertMatch(beginningOf(out), beginning);
        assertNotMatch(out, /Cause unknown|No problem|fsync|A candidate|logger/);
      }
    }
  });
}

Deno.test("a malformed message fails the logs of separate processes too", async () => {
  const logs = logsOfShell(AS_JSON, { oneRecorder: false });
  assertEquals((await run(logs, "replay", "--allow-missing")).code, 1);
  assertMatch(beginningOf((await run(logs, "explain")).out), /malformed Append/);
});

Deno.test("a flood of ticks is blamed, and not the node that seems to get none", async () => {
  const logs = logsOfShell({ ticksPerRound: (id, round) => id === 3 && round > 85 ? 60 : 1 });
  assertMatch(beginningOf((await run(logs, "explain")).out), /host-rule-6.*ticks of node 3 come too fast/);
});

Deno.test("a correct shell gets no hint, even if a node pauses, restarts or ticks in bursts", async () => {
  const paused: Mistake = { ticksPerRound: (id, round) => id === 2 && round > 30 && round < 60 ? 0 : 1 };
  const bursts: Mistake = { ticksPerRound: (_, round) => round > 20 ? 3 * Number(round % 3 === 0) : 1 };
  for (const mistake of [{}, paused, bursts, { restart: restarted }]) {
    assertNotMatch((await run(logsOfShell(mistake), "replay")).out, /Hint/);
  }
});

Deno.test("a late write is not called an fsync, because the shell may have no disk", async () => {
  let now = Date.UTC(2027, 0, 1);
  const log = recordLog({ now: () => now });
  let [node, outbox] = log.step(fresh(1), { type: "Campaign" });
  for (let i = 0; i < 4; i++, now += 400) [node] = log.step(node, { type: "Tick", random: 0.5 });
  const [vote] = outbox.flatMap((effect) => effect.type === "Persist" ? effect.then : []).filter((one) =>
    "to" in one && one.to === 1
  );
  log.step(node, vote);
  const { out } = await run([log.text()], "explain");
  assertMatch(out, /Persist\.then came up to 1\.6 s after/);
  assertNotMatch(out, /fsync|disk/);
});

Deno.test("a Go program's panics come first", async () => {
  const start = (minute: number): string =>
    `{"level":"info","ts":"2030-03-01T10:0${minute}:01.000Z","logger":"raft","msg":"a1 became follower at term 9"}\n` +
    "panic: the peer is not known\n\ngoroutine 77 [running]:\n";
  for (const command of ["replay", "explain"]) {
    const { out } = await run([[1, 2, 3].map(start).join("")], command);
    assertMatch(beginningOf(out), /crashes 3 times, first with "panic: the peer is not known"/);
  }
});

Deno.test("a short log gets a short report, with one count of its messages", async () => {
  const { out } = await run(['{"nodes":[1]}\n{"type":"Campaign"}\n'], "replay");
  assertNotMatch(out, /steps|runs/);
  assert(out.split("\n").length < 25, out);
});
