/** A program shuts down when its supervising process exits. */
import { assertEquals } from "@std/assert";
import { landingTest } from "../../support/tiers.ts";
import { spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";

const PROGRAM = `${import.meta.dirname}/until_told.ts`;

/** The values of `npm_command` under `npx`, `npm start` and `npm run`. */
const COMMANDS = ["exec", "start", "run"];

for (const npm_command of COMMANDS) {
  landingTest(
    `SIGTERM to npm also ends what it has started with ${npm_command}`,
    () =>
      inFolder(async (folder) => {
        // Imitates npm: a process named "npm" that runs the program through a shell and forwards no signal.
        await Deno.symlink("/bin/sh", `${folder}/npm`); // A script would not run in a `noexec` directory.
        const commandLine = [
          "-c",
          `sh -c '"$0" run -A --no-check "$1"; :' "$@" & wait`,
          "npm",
          Deno.execPath(),
          PROGRAM,
        ];
        const npm = spawnProcess(`${folder}/npm`, commandLine, {
          env: { npm_command, RAFTFOLD_STARTER: "" },
          stdout: "piped",
          stderr: "inherit",
        });
        const lines = npm.stdout.pipeThrough(new TextDecoderStream()).getReader();
        assertEquals((await lines.read()).value, "runs\n");
        npm.kill("SIGTERM");
        assertEquals((await lines.read()).value, "SIGTERM\n");
        assertEquals((await lines.read()).done, true);
        await npm.status;
      }),
  );
}
