#!/usr/bin/env node
// The command `raftfold` of the npm package. It runs in the installed Deno, or else downloads Deno from npm.
import { spawn, spawnSync } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";

const VERSION = "2.9.6";
const IS_WINDOWS = process.platform === "win32";

const program = fileURLToPath(new URL("../dist/command/cli.js", import.meta.url));
const args = ["run", "--quiet", "--no-lock", "--allow-all", program, ...process.argv.slice(2)];
const child = spawn(findDeno(), args, { stdio: "inherit" });
// Ctrl-C reaches both processes, and a repeated signal forces an exit, so forward a different one.
const PASSED_ON = { SIGINT: "SIGTERM", SIGTERM: "SIGINT", SIGHUP: "SIGTERM" };
// On Windows, any signal would kill the child, which receives Ctrl-C from the console anyway.
for (const [signal, other] of Object.entries(PASSED_ON)) process.on(signal, () => IS_WINDOWS || child.kill(other));
child.on("exit", (code) => process.exit(code ?? 1));

function findDeno() {
  const installed = /^deno 2\.(\d+)/.exec(spawnSync("deno", ["--version"], { encoding: "utf8" }).stdout ?? "");
  if (installed !== null && Number(installed[1]) >= 9) return "deno";
  const { status, stdout } = spawnSync(
    `npm exec --yes --package=deno@${VERSION} -- deno eval "console.log(Deno.execPath())"`,
    { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"], shell: true }, // npm is a batch file on Windows
  );
  if (status === 0) return stdout.trim();
  console.error(
    `error: Cannot get Deno ${VERSION} from npm. Install it, and try again: https://deno.com`,
  );
  process.exit(1);
}
