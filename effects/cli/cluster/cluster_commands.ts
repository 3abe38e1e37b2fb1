// The commands that run, back up and repair clusters.

// These imports make `serve --help` cache every package that a node needs, so that nodes can later start offline and
// with `--node-modules-dir=manual`. Without a lock file, `deno bundle` also finds only the packages that are imported
// statically.
import "@opentelemetry/api";
import "cli-progress";
import "fengari/src/lopcodes.js";
import "io-ts";
import { type AnyCommand, type CliCommand, command } from "../command.ts";
import {
  backupOptions,
  doctorOptions,
  eraseOptions,
  membersOptions,
  readVariable,
  recoverOptions,
  releaseOptions,
  repairOptions,
  restoreOptions,
  serveOptions,
  startOptions,
  statusOptions,
  tieBreakerOptions,
} from "./options.ts";

export const startCommand: CliCommand<typeof startOptions> = command({
  name: "start",
  summary: "run a RaftKV cluster on this machine",
  description:
    "Starts one process per node on 127.0.0.1 and prints their addresses and the leader. Ctrl-C shuts them down " +
    "gracefully, and the next start resumes with the same data. Each node records up to 64 MiB of reducer inputs in " +
    "its data directory, and a local web page shows the cluster live.",
  examples: ["deno task start", "deno task start --nodes 5 --data /tmp/five --port 7000"],
  parameters: startOptions,
  printsReadyLine: true,
  load: async () => (await import("./start.ts")).startCluster,
});

export const serveCommand: CliCommand<typeof serveOptions> = command({
  name: "serve",
  summary: "run one RaftKV node",
  description:
    "Runs one node of a replicated key-value store until Ctrl-C or SIGTERM. Pass --data, and either --id and --cluster, or --discover. Every option can also be set " +
    "by a variable: --election-ms is RAFTFOLD_ELECTION_MS.",
  examples: [
    "deno run -A effects/cli.ts serve --id 1 --cluster 1=127.0.0.1:7001 --data ./data/1 --resp 127.0.0.1:6379",
    "deno run -A effects/cli.ts serve --id 4 --cluster 1=a:7001,2=b:7001,3=c:7001 --join --listen d:7001 \\\n" +
    "    --data /data --tls-ca ca.pem --tls-cert 4.pem --tls-key 4.key",
    "deno run -A effects/cli.ts serve --discover a:7001,b:7001,c:7001 --listen 0.0.0.0:7001 --data /data \\\n" +
    "    --tls-ca ca.pem --tls-cert member.pem --tls-key member.key",
  ],
  parameters: serveOptions,
  environment: readVariable,
  printsReadyLine: true,
  load: async () => (await import("./serve.ts")).serve,
});

export const tieBreakerCommand: CliCommand<typeof tieBreakerOptions> = command({
  name: "tie-breaker",
  summary: "be the third voter of a replicate or runOnLeader cluster",
  description:
    "Lets a cluster of two servers survive the loss of either one. The tie-breaker needs no application code. It votes " +
    "and keeps a full copy of the state, but never runs the job or stays leader. It runs until Ctrl-C or SIGTERM. " +
    "Every option can also be set by a variable: --tls-ca is RAFTFOLD_TLS_CA.\n\n" +
    "Exit codes: 0 shut down gracefully, 1 the node failed, 2 it could not start.",
  examples: [
    "deno run -A effects/cli.ts tie-breaker --id 3 --cluster 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 --data ./data/3",
    "deno run -A effects/cli.ts tie-breaker --id 3 --cluster a:7001,b:7001,c:7001 --listen 0.0.0.0:7001 --data /var/lib/app \\\n" +
    "    --tls-ca ca.pem --tls-cert member.pem --tls-key member.key --monitor 0.0.0.0:9001 --token-file token",
  ],
  parameters: tieBreakerOptions,
  environment: readVariable,
  printsReadyLine: true,
  load: async () => (await import("./tie_breaker.ts")).tieBreaker,
});

export const backupCommand: CliCommand<typeof backupOptions> = command({
  name: "backup",
  summary: "back up a running cluster into a file",
  description:
    "Downloads a snapshot that includes every write acknowledged before the command started. The file is verified and " +
    "synced before it gets its final name. An existing file is never overwritten. For your own program, pass the " +
    "address of its `monitor` option.",
  examples: [
    "deno run -A effects/cli.ts backup monday.backup --http 127.0.0.1:6480",
    "deno run -A effects/cli.ts backup monday.backup --http db1:8080 --tls-ca ca.pem --token-file token --json",
  ],
  parameters: backupOptions,
  load: async () => (await import("./backup.ts")).backup,
});

const ACTION_RULE =
  "A change needs a node whose `monitor` option has `admin: true`. Run it on that node's machine, or " +
  "with the token over TLS. Ending the command does not cancel the change.";

export const membersCommand: CliCommand<typeof membersOptions> = command({
  name: "members",
  summary: "list, add or remove the members of a running cluster",
  description:
    "Lists the members, or changes them in one step. Each option may be repeated. Start a new node with an " +
    "unused id and `join: true` before you add it; the command returns when it has caught up. Stop a removed node " +
    `only after the command has succeeded.\n\n${ACTION_RULE}`,
  examples: [
    "deno run -A effects/cli.ts members --http 127.0.0.1:9001",
    "deno run -A effects/cli.ts members --http 127.0.0.1:9001 --remove 3",
    "deno run -A effects/cli.ts members --http db1:9001 --add 4=db4:7001 --tls-ca ca.pem --token-file token",
  ],
  parameters: membersOptions,
  load: async () => (await import("./members.ts")).members,
});

export const releaseCommand: CliCommand<typeof releaseOptions> = command({
  name: "release",
  summary: "switch a service to the version that it holds back",
  description:
    'Ends the hold of the node option `release: "manual"`, and returns when the cluster has switched to the ' +
    "newest version of its machine. After that, no node can be rolled back. It fails with exit code 1 if a member " +
    `lacks the release, or if a trial of the migration fails.\n\n${ACTION_RULE}`,
  examples: [
    "deno run -A effects/cli.ts release --http 127.0.0.1:9001",
    "deno run -A effects/cli.ts release --http db1:9001 --tls-ca ca.pem --token-file token --json",
  ],
  parameters: releaseOptions,
  load: async () => (await import("./release.ts")).release,
});

export const eraseCommand: CliCommand<typeof eraseOptions> = command({
  name: "erase",
  summary: "remove deleted data from every member's files",
  description:
    "Removes what your commands have deleted from the log, the snapshots, the stored replies and the database of every " +
    "member of a service, and names the places that still have a copy. It usually takes a minute or more. The exit code " +
    `is 1 if a member has not finished, for example because it is down.\n\n${ACTION_RULE}`,
  examples: [
    "deno run -A effects/cli.ts erase --http 127.0.0.1:9001",
    "deno run -A effects/cli.ts erase --http db1:9001 --tls-ca ca.pem --token-file token --json",
  ],
  parameters: eraseOptions,
  load: async () => (await import("./erase.ts")).erase,
});

export const repairCommand: CliCommand<typeof repairOptions> = command({
  name: "repair",
  summary: "replace one node's state with that of another",
  description:
    "For a service whose nodes differ, if no majority decides between them. It returns when the node has begun to get " +
    "the other's state, and `status` shows when that is done. The replaced state stays on disk. For a machine in SQLite, " +
    `it refuses a choice that could undo an acknowledged result, and names a safe one.\n\n${ACTION_RULE}`,
  examples: [
    "deno run -A effects/cli.ts repair --http 127.0.0.1:9002 --from 1",
    "deno run -A effects/cli.ts repair --http db2:9001 --from 1 --tls-ca ca.pem --token-file token",
  ],
  parameters: repairOptions,
  load: async () => (await import("./repair.ts")).repair,
});

export const restoreCommand: CliCommand<typeof restoreOptions> = command({
  name: "restore",
  summary: "start a new cluster from a backup",
  description:
    "Writes a backup into the empty data directory of one member of a new cluster. Run it for every member with the same " +
    "file and the same --cluster; then start them all. The backup may come from RaftKV or from your own program.",
  examples: [
    "deno run -A effects/cli.ts restore monday.backup --new-cluster --id 1 \\\n" +
    "    --cluster 1=a:7001,2=b:7001,3=c:7001 --data ./data/1",
  ],
  parameters: restoreOptions,
  load: async () => (await import("./restore.ts")).restore,
});

export const recoverCommand: CliCommand<typeof recoverOptions> = command({
  name: "recover",
  summary: "continue with one node after a majority is permanently lost",
  description: "Makes a stopped node the only member of its cluster. Writes that only the lost members had are " +
    "lost, and this node's uncommitted entries become committed. The command shows the affected entries and asks for " +
    "confirmation. If a majority can still be restarted, do that instead.\n\n" +
    "With --skip-entry, it instead removes one command from a stopped node's log. Use this when every " +
    "node stops at the same entry.",
  examples: [
    "deno run -A effects/cli.ts recover --force-new-cluster --id 2 --data ./data/2",
    "deno run -A effects/cli.ts recover --skip-entry 17 --id 2 --data ./data/2",
  ],
  parameters: recoverOptions,
  load: async () => (await import("./recover.ts")).recover,
});

export const statusCommand: CliCommand<typeof statusOptions> = command({
  name: "status",
  summary: "show the health and members of a running cluster",
  description:
    "Shows ongoing problems, the job, how many more failures the cluster tolerates, and each member's role, version, lag, " +
    "last contact, clock offset and free disk. For the same in a browser, open any node's HTTP address. For " +
    "your own program, that is the address of its `monitor` option.\n\n" +
    "Exit codes: 0 healthy, 1 degraded or unavailable, 2 usage error or no node answered. " +
    "The job counts only with --require-job.",
  examples: [
    "deno run -A effects/cli.ts status",
    "deno run -A effects/cli.ts status 127.0.0.1:9001 --require-job",
    "deno run -A effects/cli.ts status db1:8080 db2:8080 --token-file token --json",
  ],
  parameters: statusOptions,
  load: async () => (await import("./status.ts")).status,
});

export const doctorCommand: CliCommand<typeof doctorOptions> = command({
  name: "doctor",
  summary: "diagnose a running cluster",
  description: "Collects the last hours' observations from every member: stalls, slow disks, network " +
    "partitions, elections, restarts, clock offsets and failed requests. Reports what went wrong and when. For " +
    "your own program, pass the address of its `monitor` option.\n\n" +
    "Exit codes: 0 no problem found, 1 problems found, 2 invalid usage or no node answered. " +
    "The job counts only with --require-job.",
  examples: [
    "deno run -A effects/cli.ts doctor 127.0.0.1:6480",
    "deno run -A effects/cli.ts doctor db1:8080 db2:8080 --token-file token --json",
  ],
  parameters: doctorOptions,
  load: async () => (await import("./doctor.ts")).doctor,
});

/** The commands in `--help` order. */
export const clusterCommands: readonly AnyCommand[] = [
  startCommand,
  serveCommand,
  tieBreakerCommand,
  statusCommand,
  doctorCommand,
  membersCommand,
  releaseCommand,
  eraseCommand,
  repairCommand,
  backupCommand,
  restoreCommand,
  recoverCommand,
];
