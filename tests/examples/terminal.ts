// Follows a numbered page as its reader would: saves its files, types its commands into bash, and compares the output.
import { assert, assertEquals } from "@std/assert";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { freeAddresses, freePortsForStart } from "../support/ports.ts";
import { spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";
import type { Lesson } from "./lessons.ts";
import { ROOT } from "./manual.ts";

/** Other lines may come between the shown ones, because programs in the background share the terminal. */
export function showsOutput(shown: readonly string[], output: string): boolean {
  const lines = output.split("\n");
  let at = 0;
  return shown.filter((line) => line !== "…").every((line) => {
    const pattern = new RegExp(`^${line.split("…").map((text) => RegExp.escape(text)).join(".*")}$`);
    at = lines.findIndex((one, i) => i >= at && pattern.test(one)) + 1;
    return at > 0;
  });
}

/** Returns a function that moves a page's fixed addresses to ones that no other test uses. */
export function relocation({ text }: Lesson): (source: string) => string {
  if (text.includes("raftfold start &")) {
    const port = freePortsForStart();
    return (source) =>
      source.replace("raftfold start", `$& --port ${port}`).replace(/:648(\d)/g, (_, i) => `:${port + 100 + +i}`);
  }
  // A reserved port is unique, and so is a loopback host that is derived from it.
  const port = Number(freeAddresses(1)[0].split(":")[1]);
  return (source) => source.replaceAll("127.0.0.1", `127.1.${port >> 8}.${port & 255}`);
}

/** A reader has installed `raftfold`, and waits for the servers to start before using `curl`. */
function installCommands(): string {
  const directory = tempDirectory();
  const install = (name: string, line: string) =>
    Deno.writeTextFileSync(`${directory}/${name}`, `#!/bin/sh\n${line} "$@"\n`, { mode: 0o755 });
  install("raftfold", "exec deno run -A jsr:@raftfold/raftfold/cli");
  install("curl", 'PATH=${PATH#*:} exec curl -sS --noproxy "*" --retry 60 --retry-delay 1 --retry-connrefused');
  return `${directory}:${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`;
}

function openTerminal(cwd: string, env: Record<string, string>) {
  const options = { cwd, env: { ...env, NO_PROXY: "*", PATH: installCommands() }, detached: true };
  const bash = spawnProcess("bash", [], { ...options, stdin: "piped", stdout: "piped" });
  const input = bash.stdin.getWriter();
  let output = "";
  const drained = bash.stdout.pipeThrough(new TextDecoderStream()).pipeTo(
    new WritableStream({ write: (text) => void (output += text) }),
  );
  return {
    /** Everything since the last command began. Its last line ends with it, even if a background program prints more. */
    output: (): string => output.replace(/\nexit code \d+\n/, "\n"),
    async type(command: string): Promise<number> {
      output = "";
      await input.write(new TextEncoder().encode(`{ ${command}\n} </dev/null 2>&1; printf '\\nexit code %d\\n' $?\n`));
      return Number((await waitFor(command, () => /\nexit code (\d+)\n/.exec(output), { details: () => output }))[1]);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      Deno.kill(-bash.pid, "SIGKILL"); // the process group, with the programs in the background
      await Promise.all([bash.status, drained, input.close().catch(() => {})]);
    },
  };
}

/** `cwd` must be inside a project that can import raftfold, and have the page's files. */
export async function followLesson(
  { commands }: Lesson,
  relocate: (source: string) => string,
  cwd: string,
  env: Record<string, string>,
): Promise<void> {
  await using terminal = openTerminal(cwd, env);
  let hasBackground = false;
  for (const { command, shown } of commands) {
    const typed = relocate(command).replace("../raftfold/", `"${fileURLToPath(ROOT)}"`);
    const details = (): string => `$ ${typed}\n${terminal.output()}\nThe page shows:\n${shown.join("\n")}`;
    if (command.startsWith("raftfold status")) {
      await waitFor("a healthy cluster", async () => await terminal.type(typed) === 0, { details });
    } else {
      const showsFailure = shown.some((line) => /FAILED|^Verdict: failed/.test(line));
      assertEquals(await terminal.type(typed), showsFailure ? 1 : 0, details());
    }
    hasBackground ||= /&( done)?$/.test(command);
    if (hasBackground) await waitFor("the output", () => showsOutput(shown, terminal.output()), { details });
    else assert(showsOutput(shown, terminal.output()), details());
  }
}
