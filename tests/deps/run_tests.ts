// Runs `deno test` with the given arguments, and without a path on all quick suites: on the real `@std` packages if Deno can get them, and otherwise on the
// stand-ins that the import map selects. `RAFTFOLD_STD=real` or `RAFTFOLD_STD=stand-ins` forces the choice.
//
// The modules cannot make this choice themselves, because an import from a registry that hangs cannot be canceled.
import { flagsForRealStd, PINNED_MODULES } from "./real_std.ts";

const DOWNLOAD_TIMEOUT_MS = 4_000;
/** With these flags, the user decides where modules come from. */
const RESOLUTION_FLAG =
  /^(-c|--(import-map|lock|config|no-config|cached-only|no-remote|min-dep-age|minimum-dependency-age))(=|$)/;

const forced = Deno.env.get("RAFTFOLD_STD") || undefined;
if (forced !== undefined && forced !== "real" && forced !== "stand-ins") {
  console.error(`RAFTFOLD_STD must be "real" or "stand-ins", got "${forced}".`);
  Deno.exit(2);
}

let child: Deno.ChildProcess | undefined;
/** The exit code for the signal that this process has received, if any. */
let signalExitCode: number | undefined;
forwardSignals();
const directory = createDirectory();
Deno.exit(await main());

async function main(): Promise<number> {
  if (forced === "stand-ins") return await testOnStandIns("RAFTFOLD_STD asks for them");
  if (forced === undefined) {
    const flag = Deno.args.find((arg) => RESOLUTION_FLAG.test(arg));
    if (flag !== undefined) return await testOnStandIns(`${flag.split("=")[0]} is given`);
  }

  if (directory === null) return await testOnStandIns("no temporary directory can be created");
  const lock = `${directory}/std.lock`;
  const isDownloaded = await download(lock);
  if (signalExitCode !== undefined) return signalExitCode;
  if (isDownloaded) {
    console.error("Using @std from JSR, through a temporary import map that replaces the one in deno.json.");
    return await test(flagsForRealStd(lock, directory));
  }
  if (forced === undefined) return await testOnStandIns("the download from JSR failed or was too slow");
  console.error("Cannot download @std from JSR. To test offline, run `deno task test` without RAFTFOLD_STD=real.");
  return 1;
}

/** Deno also caches a wrong answer, such as the page of a captive portal, so a second attempt bypasses the cache. */
async function download(lock: string): Promise<boolean> {
  const args = ["cache", "--quiet", "--no-config", "--no-npm", "--min-dep-age=0", `--lock=${lock}`, ...PINNED_MODULES];
  const signal = forced === "real" ? undefined : AbortSignal.timeout(DOWNLOAD_TIMEOUT_MS);
  if (await deno(args, { stderr: "null", signal }) === 0) return true;
  if (signal?.aborted || signalExitCode !== undefined) return false;
  return await deno([...args, "--reload"], { stderr: forced === "real" ? "inherit" : "null", signal }) === 0;
}

function testOnStandIns(reason: string): Promise<number> {
  console.error(`Using the stand-ins for @std in tests/std, because ${reason}.`);
  return test(["--lock", "--frozen"]);
}

/** Runs the tests. After the suites, it says what their report omits. */
async function test(flags: readonly string[]): Promise<number> {
  // The configuration selects only the tests of the reducer.
  const hasPath = Deno.args.some((arg, i) => !arg.startsWith("-") && Deno.args[i - 1] !== "--filter");
  const args = ["test", ...flags, ...Deno.args, ...hasPath ? [] : ["tests/suites/*.ts"]];
  if (directory === null) return await deno(args);
  const counts = `${directory}/${Deno.pid}`;
  Deno.writeTextFileSync(counts, "");
  const code = await deno(args, { env: { RAFTFOLD_COUNTS: directory } });
  const omitted = Deno.readTextFileSync(counts);
  if (omitted !== "" && signalExitCode === undefined) await reportLaterTiers(omitted.split("\n"));
  return code;
}

/** This file also runs the tests of earlier releases, which lack these modules and report no omitted tests. */
async function reportLaterTiers(omitted: readonly string[]): Promise<void> {
  const { listFiles } = await import("../structure/cycles.ts");
  const { describeLaterTiers } = await import("../support/later_tiers.ts");
  const { runsLongTests } = await import("../support/selection.ts");
  if (!runsLongTests) console.error(describeLaterTiers(omitted, await listFiles(new URL("../", import.meta.url))));
}

function createDirectory(): string | null {
  try {
    const path = Deno.makeTempDirSync({ prefix: "raftfold-std-" });
    globalThis.addEventListener("unload", () => Deno.removeSync(path, { recursive: true }));
    return path;
  } catch (error) {
    if (forced === "real") throw error;
    return null;
  }
}

async function deno(args: string[], options: Deno.CommandOptions = {}): Promise<number> {
  child = new Deno.Command(Deno.execPath(), { ...options, args }).spawn();
  return (await child.status).code;
}

/** This process outlives its child, in order to report the child's exit code and remove the temporary files. */
function forwardSignals(): void {
  // Windows sends Ctrl-C to every process of the console.
  if (Deno.build.os === "windows") return Deno.addSignalListener("SIGINT", () => signalExitCode = 130);
  for (const [signal, code] of [["SIGHUP", 129], ["SIGINT", 130], ["SIGQUIT", 131], ["SIGTERM", 143]] as const) {
    Deno.addSignalListener(signal, () => {
      signalExitCode = code;
      try {
        child?.kill(signal);
      } catch {
        // The child has already exited.
      }
    });
  }
}
