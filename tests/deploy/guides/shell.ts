// Runs shell commands, as a reader of the guides types them.

export interface ShellOptions extends Pick<Deno.CommandOptions, "cwd" | "env"> {
  readonly signal: AbortSignal;
}

/** Returns the trimmed standard output. Throws, with all output, if a command fails or `signal` aborts. */
export async function shell(script: string, { signal, ...options }: ShellOptions): Promise<string> {
  signal.throwIfAborted();
  const args = ["-e", "-o", "pipefail", "-c", script];
  // In a process group of its own, so that an abort also ends the commands that the shell is waiting for.
  const child = new Deno.Command("bash", {
    ...options,
    args,
    detached: true,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  function stop(): void {
    try {
      Deno.kill(-child.pid, "SIGTERM");
    } catch {
      // The group has already ended.
    }
  }
  signal.addEventListener("abort", stop);
  const { code, stderr, stdout } = await child.output().finally(() => signal.removeEventListener("abort", stop));
  const [output, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes).trim());
  if (code === 0) return output;
  const outcome = signal.aborted ? `was stopped (${signal.reason.message})` : `exited with ${code}`;
  throw new Error([`This command ${outcome}: ${script}`, output, errors].filter(Boolean).join("\n"));
}
