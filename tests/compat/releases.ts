// Earlier releases, taken from this repository's Git history.
import { fileURLToPath } from "node:url";

export interface ReleasedCommit {
  readonly commit: string;
  /** The highest cluster version that it supports. Several releases may share one. */
  readonly clusterVersion: number;
}

/** Earlier releases by their version, oldest first. Add each release. */
export const RELEASES = {
  "0.3.0": { commit: "9c287ce6", clusterVersion: 4 },
  "0.4.0": { commit: "ec0f4964", clusterVersion: 5 },
  "0.5.0": { commit: "247f0fe0", clusterVersion: 6 },
  "0.6.0": { commit: "215da8bc", clusterVersion: 7 },
  "0.7.0": { commit: "8c39b64a", clusterVersion: 8 },
  "0.8.0": { commit: "abd4f89d", clusterVersion: 8 },
  "0.9.0": { commit: "a8840fe6", clusterVersion: 8 },
  "0.10.0": { commit: "5cd4e0f3", clusterVersion: 8 },
  "0.11.0": { commit: "ae84c822", clusterVersion: 8 },
  "0.12.0": { commit: "0a73b7c5", clusterVersion: 8 },
  "0.13.0": { commit: "dc0ae562", clusterVersion: 8 },
  "0.14.0": { commit: "396d303d", clusterVersion: 8 },
  "0.15.0": { commit: "73634356", clusterVersion: 8 },
  "0.16.0": { commit: "92f0ce35", clusterVersion: 9 },
  "0.17.0": { commit: "249783cb", clusterVersion: 10 },
} as const satisfies Record<string, ReleasedCommit>;

/** The commit of the newest release. */
export const PREVIOUS_RELEASE: string = Object.values(RELEASES).at(-1)!.commit;

/** Runs Git in this repository. Returns its output, or null if it fails. */
export function git(...args: readonly string[]): string | null {
  const cwd = fileURLToPath(new URL("../../", import.meta.url));
  const { stdout, success } = new Deno.Command("git", { args: [...args], cwd }).outputSync();
  return success ? new TextDecoder().decode(stdout).trim() : null;
}
