/** The `fuzz` command runs a program, and explains one that does not follow the protocol. */
import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { attemptNow } from "../../../effects/base/problem.ts";
import { parseAnswer } from "../../../effects/testing/fuzz/program_output.ts";
import { copyOf, jsonOf } from "../../../effects/testing/fuzz/values.ts";
import { waitFor } from "../../support/wait.ts";
import { ROOT, run, runWith } from "../../cli/replay/command_line.ts";
import { DrawnBars } from "../../cli/terminal/drawn_bars.ts";
import { releaseTest } from "../../support/tiers.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";

const ADAPTER = `${ROOT}/tests/testing/fuzz/adapter.ts`;

releaseTest("fuzz passes a correct program, and saves a log that replay confirms for a faulty one", async () => {
  const log = `${tempDirectory()}/failure.log`;
  const fuzz = (bug: string) =>
    run("fuzz", "--json", "--seeds", "1..2", "--out", log, "--", Deno.execPath(), "run", ADAPTER, bug);
  const correct = await fuzz("");
  assertEquals([correct.code, JSON.parse(correct.out).unchecked], [0, []]);
  assertMatch(correct.out, /Not exercised: [^(]*snapshots,/);
  assertMatch((await fuzz("compacts")).out, /snapshots \([1-9]\d* installed/);
  await Deno.writeTextFile(`${log}.stderr`, "the user's own");
  const faulty = await fuzz("commits older terms");
  assertEquals([faulty.code, JSON.parse(faulty.out).rule], [1, "commit-of-older-term"]);
  assertMatch((await run("replay", log)).out, /violation.*commit-of-older-term/);
  const printed = await Deno.readTextFile(JSON.parse(faulty.out).stderr);
  assertEquals(printed.match(/first start of node 1/g)?.length, 1);
  assertEquals(await Deno.readTextFile(`${log}.stderr`), "the user's own");
});

releaseTest("fuzz reports its progress on a redirected standard error, also within a run", async () => {
  const fuzz = (msPerEvent: number) =>
    runWith({ drawing: new DrawnBars(msPerEvent) }, "fuzz", "--seeds", "1..2", "--", Deno.execPath(), "run", ADAPTER);
  const [short, long] = [await fuzz(1), await fuzz(1_000)];
  assertEquals([short.err, long.out], ["", short.out]);
  assertMatch(long.err, /^0 of 2 runs have passed\. The program has answered 30 events\..*1 of 2 runs have passed/s);
});

releaseTest(
  "fuzz runs scripted schedules with three nodes if a program refuses four in place of an answer",
  async () => {
    const program = [Deno.execPath(), "run", ADAPTER, "refuses four nodes"];
    const { code, out } = await run("fuzz", "--seeds", "6000000001", "--", ...program);
    assertMatch(out, /1 scripted schedule ran with 3 nodes, because a node failed/);
    assertEquals(code, 0);
  },
);

releaseTest("fuzz reports that it shrinks, and does not promise to repeat a random program", async () => {
  const options = ["--seeds", "5000000004", "--out", `${tempDirectory()}/failure.log`, "--"];
  const program = [Deno.execPath(), "run", ADAPTER, "votes twice"];
  const { err, out } = await runWith({ drawing: new DrawnBars(100) }, "fuzz", ...options, ...program);
  assertMatch(err, /^Seed 5000000004 has failed. Shrinking its schedule/m);
  assertMatch(out, /may not repeat.*\nTo try it again, use --seeds 5000000004\./s);
});

releaseTest("fuzz explains a program that hangs, exits, prints something else or is missing", async () => {
  const options = ["--timeout-ms", "3000", "--out", `${tempDirectory()}/failure.log`, "--"];
  const adapter = [Deno.execPath(), "run", ADAPTER];
  for (
    const [program, expectedCode, expected] of [
      [[...adapter, "hangs"], 1, /did not answer within 3000 ms.*"receive".*flush/s],
      [[...adapter, "exits"], 1, /exited with code 1.*out of range/s],
      [[...adapter, "panics"], 1, /exited with code 1.*out of range.*--- FAIL/s],
      [[...adapter, "chats"], 2, /printed got a message.*standard error/s],
      [[`${ROOT}/missing`], 2, /could not be started/],
    ] as const
  ) {
    const { code, err, out } = await run("fuzz", ...options, ...program);
    assertMatch(out + err, expected);
    assertEquals(code, expectedCode);
  }
});

Deno.test("a damaged answer of a program is refused, or keeps all its parts", () => {
  for (const line of ["", "[]", "null", '{"sends":[]}', '{"send":[{"to":"2","message":{}}]}']) {
    assertThrows(() => parseAnswer(line, "{}"), BadInput, "Answer each line");
  }
  const whole = '{"send":[{"to":2,"message":{"term":1}}],"apply":[{"index":1,"command":"a"}]}';
  for (let at = 0; at < whole.length; at++) {
    for (const char of ["", ...'"{]0,\0']) {
      const result = attemptNow(() => parseAnswer(whole.slice(0, at) + char + whole.slice(at + 1), "{}"));
      if (result._tag === "Left") continue;
      const { apply, send } = result.right;
      assertEquals(Object.keys({ ...send?.[0], ...apply?.[0] }), ["to", "message", "index", "command"]);
    }
  }
});

Deno.test("a program's 64-bit integers keep their digits", () => {
  const store = '{"id":18446744073709551615,"time":-1700000000123456789,"share":0.12345678901234568,"term":3}';
  assertEquals(jsonOf(copyOf(parseAnswer(`{"store":${store}}`, "{}").store)), store);
});

if (Deno.build.os === "linux") {
  releaseTest("fuzz ends a hung program behind a launcher, and does not expand a huge list of seeds", async () => {
    const directory = tempDirectory();
    const launcher = ["sh", "-c", 'sleep 600 & echo $! > "$0/pid"; read line; echo {}; wait', directory];
    const options = ["--seeds", "1,3..100000000", "--timeout-ms", "2000", "--out", `${directory}/log`];
    // The test command hides /proc from this process, and both `fuzz` and the check below read it.
    const fuzz = ["run", "-A", `${ROOT}/effects/cli.ts`, "fuzz", ...options, "--", ...launcher];
    assertEquals((await runProcess(Deno.execPath(), fuzz)).code, 1);
    const stat = `/proc/${Number(await Deno.readTextFile(`${directory}/pid`))}/stat`;
    await waitFor("the program's end", async () => {
      const { stdout, success } = await runProcess("cat", [stat]);
      return !success || stdout.includes(") Z");
    });
  });
}
