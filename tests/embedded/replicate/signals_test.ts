import { assertEquals } from "@std/assert";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess, spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";
import { bundled, RUNTIME_NAMES, RUNTIMES, testInRuntimes } from "./runtimes.ts";

/** The claim, the program's scenario, its output, how it ends, and how many early exits it reports. */
type Scenario = readonly [string, string, string, number | "SIGTERM", number?];

const SCENARIOS: readonly Scenario[] = [
  ["a signal during discovery ends a program without a listener", "no listener", "", "SIGTERM"],
  ["it rejects the start of a program with a listener", "node listener", "StartFailure,StartFailure", 0],
  ["also if only Deno knows that listener", "deno listener", "once\nStartFailure,StartFailure", 0],
  ["a start that hangs does not delay the end", "hung disk", "", "SIGTERM"],
  ["an exit hook ends the process during the start", "hook", "hook", "SIGTERM"],
  ["it leaves the signal to a member that has started since", "earlier hook", "closed", 0],
  ["a hook that was added later ends the process after the close", "later hook", "hook\nclosed", "SIGTERM"],
  ["a duplicate signal is ignored, and a later one ends the process", "running", "cleaned up", "SIGTERM"],
  ["the program's listener has time to finish before the start rejects", "cleanup", "", 3],
  ["a start that needs no discovery resolves, with a closed member", "restart", "closed", 0],
  ["a listener that repeats the signal ends the process", "repeats in listener", "closed", "SIGTERM"],
  ["so does a program that repeats it after `stopped`", "repeats when stopped", "closed", "SIGTERM"],
  ["a repeat that is still in flight at the end of the close is not lost", "repeat in flight", "closed", "SIGTERM"],
  ["a pending start leaves time for the cleanup after a close", "beside a running member", "cleaned up", "SIGTERM"],
  ["a listener that was removed during the start does not count", "removed listener", "", "SIGTERM"],
  ["an exit during the close of two members is reported once", "framework exits", "", 3, 1],
  ["so is a late repeat of the signal", "framework repeats", "", "SIGTERM", 1],
  ["so is an ephemeral member that never gets the signal", "exit in an earlier listener", "", 3, 1],
  ["so is an exit during the program's own close", "close not awaited", "", 3, 1],
  ["an exit after the close is not reported", "close awaited", "", 3],
  ["startJob leaves signals alone", "job", "", "SIGTERM"],
  ["unless it is asked to close", "job with closeOnSignal", "closed", 0],
];

// On Windows, a process cannot catch SIGTERM.
const runtimes = Deno.build.os === "windows" ? [] : RUNTIME_NAMES;

/** The program's exit code if the machine was too slow to set the scenario up. Such a run shows nothing. */
const TOO_SLOW = 75;
const MAX_ATTEMPTS = 20;

async function runInTime(run: () => ReturnType<typeof runProcess>): ReturnType<typeof runProcess> {
  for (let attempt = 1;; attempt++) {
    const result = await run();
    if (result.code !== TOO_SLOW || attempt === MAX_ATTEMPTS) return result;
    console.warn(`Attempt ${attempt} missed its time window, and is repeated.`);
  }
}

testInRuntimes("closeOnSignal beside a program's own handling of signals", async (runtime) => {
  const [command, ...args] = [...RUNTIMES[runtime](), await bundled("signalled_program")];
  const scenarios = SCENARIOS.filter(([, scenario]) => runtime === "deno" || scenario !== "deno listener");
  const cwd = tempDirectory();
  const queue = scenarios.values();
  const outcomes: Record<string, unknown> = {};
  // The programs mostly wait, so several run at once.
  await Promise.all(Array.from({ length: 5 }, async () => {
    for (const [claim, scenario] of queue) {
      const { code, signal, stderr, stdout } = await runInTime(() => runProcess(command, [...args, scenario], { cwd }));
      outcomes[claim] = [stdout.trim(), signal ?? code, stderr.split("Await `close`").length - 1];
    }
  }));
  assertEquals(
    outcomes,
    Object.fromEntries(scenarios.map(([claim, , output, end, reports = 0]) => [claim, [output, end, reports]])),
  );
}, runtimes);

testInRuntimes("saving a file under --watch restarts a program that is still starting", async () => {
  const program = `${tempDirectory()}/program.mjs`;
  await Deno.copyFile(await bundled("signalled_program"), program);
  const [command, ...args] = [...RUNTIMES.deno(), "--watch", program, "waiting"];
  const watcher = spawnProcess(command, args, { stdout: "piped", stderr: "null" });
  let output = "";
  const ended = (async () => {
    for await (const text of watcher.stdout.pipeThrough(new TextDecoderStream())) {
      output += text;
      // Deno misses a save before it has begun to watch, so each line causes another.
      await Deno.writeTextFile(program, 'console.log("restarted");', { append: true });
    }
    output += "ended";
  })();
  assertEquals(await waitFor("the effect of the save", () => /restarted|ended/.exec(output)?.[0]), "restarted");
  watcher.kill("SIGKILL");
  await Promise.all([ended, watcher.status]);
}, runtimes.filter((runtime) => runtime === "deno"));
