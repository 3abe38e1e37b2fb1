// RaftKV processes whose data directories are small volumes, in a mount namespace of their own.
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { selfCommand } from "../../../effects/testing/processes/self_command.ts";
import { right } from "../../support/either.ts";
import { RELEASE, runsReleaseTests, testsIf } from "../../support/tiers.ts";
import { run } from "../redis/real_clients.ts";
import { spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";

const UNSHARE = ["--map-root-user", "--mount"];

const canMount: boolean = runsReleaseTests &&
  await run("unshare", [...UNSHARE, "mount", "-t", "tmpfs", "volume", "/tmp"]).then(
    ({ code }) => code === 0,
    () => false,
  );

if (runsReleaseTests && !canMount) {
  console.error(
    "WARNING: the tests on full volumes are skipped, because `unshare --map-root-user --mount` fails here.",
  );
}

/** Registers a release test that mounts a volume. */
export const volumeTest = testsIf(canMount, RELEASE);

/** Runs a Deno program whose first argument is a tmpfs of `mib`, and returns its output. */
export async function runOnSmallVolume(mib: number, program: URL, ...args: readonly string[]): Promise<string> {
  let output = "";
  await inFolder(async (folder) => {
    const mount = `mount -t tmpfs -o size=${mib}m volume "$0"; exec "$@"`;
    const command = [Deno.execPath(), "run", "--quiet", "--allow-all", program.href, folder, ...args];
    output = (await run("unshare", [...UNSHARE, "sh", "-ec", mount, folder, ...command])).out;
  });
  return output;
}

export interface SmallVolumes {
  readonly cluster: ProcessCluster;
  /** Runs a shell command in the data directory of a node. */
  shell(id: number, command: string): Promise<string>;
}

/** Starts the nodes, each on a tmpfs of `mib`, and runs `work`. The volumes outlive restarts of the nodes. */
export function withSmallVolumes(
  nodes: number,
  mib: number,
  work: (volumes: SmallVolumes) => Promise<void>,
  flags: readonly string[] = [],
): Promise<void> {
  return inFolder(async (folder) => {
    const mount =
      `for id in $(seq ${nodes}); do mkdir node-$id && mount -t tmpfs -o size=${mib}m volume node-$id; done`;
    const args = [...UNSHARE, "sh", "-ec", `${mount}; echo; exec cat`];
    const keeper = spawnProcess("unshare", args, { cwd: folder, stdin: "piped", stdout: "piped" });
    for await (const _ of keeper.stdout) break;
    const enter = [`--target=${keeper.pid}`, "--user", "--mount", "--preserve-credentials", `--wd=${Deno.cwd()}`];
    const program = ["nsenter", ...enter, ...selfCommand(), "serve"];
    const cluster = new ProcessCluster({ nodes, folder, electionMs: 1_000, heartbeatMs: 100, program, flags });
    const shell = async (id: number, command: string): Promise<string> =>
      (await run("nsenter", [...enter, "sh", "-c", `cd "$0" && ${command}`, cluster.locationOf(id).data])).out;
    try {
      right(await cluster.startAll());
      await work({ cluster, shell });
    } finally {
      await cluster.close();
      await keeper.stdin.close();
      await keeper.status;
    }
  });
}
