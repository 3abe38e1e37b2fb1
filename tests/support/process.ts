// Child processes. They print no colors, and have no standard input unless the options give them one.
import { spawnChild } from "./children.ts";
import { afterTest } from "./guard.ts";
import { WITHOUT_SELECTION } from "./selection.ts";

export interface RunOptions extends Omit<Deno.CommandOptions, "args" | "stdin" | "stdout" | "stderr"> {
  /** The text on the process's standard input. */
  readonly input?: string;
}

export interface ProcessResult extends Deno.CommandStatus {
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts a process, which is killed if it outlives the current top-level test. */
export function spawnProcess(
  program: string,
  args: readonly string[],
  options: Omit<Deno.CommandOptions, "args"> = {},
): Deno.ChildProcess {
  const env = { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1", ...WITHOUT_SELECTION, ...options.env };
  const child = spawnChild(new Deno.Command(program, { stdin: "null", ...options, args: [...args], env }));
  afterTest(() => {
    try {
      child.kill("SIGKILL");
    } catch {
      // The process has already exited.
    }
  });
  return child;
}

/** Runs a process to its end, whatever its exit code. */
export async function runProcess(
  program: string,
  args: readonly string[],
  { input, ...options }: RunOptions = {},
): Promise<ProcessResult> {
  const stdin = input === undefined ? "null" : "piped";
  const child = spawnProcess(program, args, { ...options, stdin, stdout: "piped", stderr: "piped" });
  // The process may exit without reading its input.
  const writing = input === undefined ? undefined : new Blob([input]).stream().pipeTo(child.stdin).catch(() => {});
  const { code, signal, stderr, stdout, success } = await child.output();
  await writing;
  const decoder = new TextDecoder();
  return { code, signal, success, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

/** Runs the Deno that runs the tests. */
export function runDeno(args: readonly string[], options: RunOptions = {}): Promise<ProcessResult> {
  return runProcess(Deno.execPath(), args, options);
}
