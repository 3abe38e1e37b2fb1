// Earlier releases, taken from this repository's Git history.
import { fileURLToPath } from "node:url";

/** The commits of earlier releases by the cluster version that they support, oldest first. Add each release. */
export const RELEASES: ReadonlyMap<number, string> = new Map([
  [4, "9c287ce6"],
  [5, "ec0f4964"],
  [6, "247f0fe0"],
  [7, "215da8bc"],
  [8, "8c39b64a"],
]);

export const PREVIOUS_RELEASE: string = [...RELEASES.values()][RELEASES.size - 1];

/** Runs Git in this repository. Returns its output, or null if it fails. */
export function git(...args: readonly string[]): string | null {
  const cwd = fileURLToPath(new URL("../../", import.meta.url));
  const { stdout, success } = new Deno.Command("git", { args: [...args], cwd }).outputSync();
  return success ? new TextDecoder().decode(stdout).trim() : null;
}
