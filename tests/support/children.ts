// The processes that the tests of this isolate have started. `guard.ts` kills those that are left when it ends.
const children = new Set<Deno.ChildProcess>();

/** Spawns the command, and remembers the process until it exits. */
export function spawnChild(command: Deno.Command): Deno.ChildProcess {
  const child = command.spawn();
  children.add(child);
  child.status.then(() => children.delete(child), () => {});
  return child;
}

export function signalChildren(...signals: readonly Deno.Signal[]): void {
  for (const child of children) {
    try {
      for (const signal of signals) child.kill(signal);
    } catch {
      // The child has already exited.
    }
  }
}
