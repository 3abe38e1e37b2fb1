// Starts the maintainers' tools in a child process.
import { selfCommand } from "../../effects/testing/processes/self_command.ts";

/** The executable and the arguments that precede a tool's command. `flags` go to `deno run`. */
export function toolCommand(...flags: readonly string[]): readonly string[] {
  return selfCommand().toSpliced(-1, 1, ...flags, new URL("./main.ts", import.meta.url).href);
}
