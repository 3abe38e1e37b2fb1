// The definitions and help texts of the replay commands.
import { type AnyCommand, command, handlerOf } from "../command.ts";
import {
  demoOptions,
  diffOptions,
  explainOptions,
  exportOptions,
  forkOptions,
  replayOptions,
  shrinkOptions,
  viewOptions,
} from "./options.ts";

export const replayCommand = command({
  name: "replay",
  summary: "replay message logs or recordings and check them against Raft",
  description:
    "Checks a message log against Raft's safety rules, names the line that breaks one, and gives hints about why there " +
    "is no leader or no progress. It reads the logs of raftfold, TinyKV, etcd, raft-rs and hashicorp/raft, and any RPCs " +
    "with the Raft paper's fields. The format is detected, and unrelated lines are skipped. The logs " +
    "of one cluster's nodes, given as files, a pattern or a directory, are checked as one run, also if they were " +
    "rotated or come from Docker, Kubernetes or journald. For recordings (serve --record), compares every step with " +
    "the recorded outcome. The last line is the verdict: passed, failed or " +
    "incomplete. Exits with 1 for a violation, a difference, a host that breaks its contract, or missing lines.",
  examples: [
    "deno task replay log.jsonl",
    "deno task replay logs",
    "deno task replay --allow-missing rotated-logs",
    "deno task replay tinykv-test.log",
    "deno task replay node1.log node2.log node3.log",
    "deno task replay data/recording --unfinished",
    "deno task replay --json run.jsonl.gz",
    "deno run -A effects/cli.ts replay run.jsonl --with ../before/core/mod.ts",
  ],
  parameters: replayOptions,
  load: async () => handlerOf((await import("./replay.ts")).replay),
});

export const explainCommand = command({
  name: "explain",
  summary: "explain what happened in a recording or message log",
  description:
    "Describes problems, elections and anomalies, or one time, key, index, term, step or ticket. Pass the recordings of " +
    "all nodes if you can: a lost message is visible only with both ends. Steps are numbered across all nodes, with " +
    "every send before its receipt.",
  examples: [
    "deno task explain data/recordings",
    "deno task explain data/recordings --key k41",
    "deno task explain data/recordings --at 00:46:18",
    'deno task explain data/recordings --client-error "SET k41 failed after 1507 ms: timeout"',
    "deno task explain data/recordings --from 2026-12-18T00:46Z --to 00:48",
    "deno task explain data --logs data/*/node.log",
    "deno task explain one.jsonl two.jsonl three.jsonl --index 57",
    "deno task explain data/recordings --step 3:1204",
  ],
  parameters: explainOptions,
  load: async () => handlerOf((await import("./explain.ts")).explain),
});

export const diffCommand = command({
  name: "diff",
  summary: "find where two recordings or two reducer versions diverge",
  description:
    "Finds the first step at which two recordings differ, or at which another reducer (--with) diverges from one, and " +
    "lists the differing fields. For clusters, compares every node and shows the earliest difference. Exits with 1 if they differ.",
  examples: [
    "deno task diff before.jsonl after.jsonl",
    "deno task diff data/recordings data/forked",
    "deno task diff run.jsonl --with ../before/core/mod.ts",
  ],
  parameters: diffOptions,
  load: async () => handlerOf((await import("./diff.ts")).diff),
});

export const forkCommand = command({
  name: "fork",
  summary: "rerun a recording with dropped, changed or added messages",
  description:
    "Writes a recording that is identical up to a step and continues with your edits. With one node's recording, its " +
    "peers' messages stay as recorded. With several, all nodes react, new messages get the recorded delays, and steps " +
    "are numbered across all nodes.",
  examples: [
    "deno task fork run.jsonl --at 120 --drop 121,125 > other.jsonl",
    `deno task fork run.jsonl --at 120 --insert '{"type":"Campaign"}' --out other.jsonl`,
    "deno task fork one.jsonl two.jsonl three.jsonl --at 300 --drop 301 --out other",
    "deno task fork logs --at 300 --drop 301 --to log --out other.jsonl",
  ],
  parameters: forkOptions,
  load: async () => handlerOf((await import("./fork.ts")).fork),
});

export const shrinkCommand = command({
  name: "shrink",
  summary: "reduce a failing log to the few lines that matter",
  description:
    "Without options, keeps the first violation that replay finds in a message log, and its first hint about the host. " +
    "It writes a small log with both, tells its steps, and says how to test the fix. With --check or --with, it removes " +
    "and simplifies inputs while they still violate a property, and writes the result as a recording and a test. " +
    "The property is a module's default export: a function of each step ({ number, before, message, after, outbox }) that " +
    "returns an error message or null, a Check with a stepped method, or a function without parameters that returns " +
    "either, or a list of Checks. Exits with 1 if there is nothing to keep.",
  examples: [
    "deno task shrink logs",
    "deno task shrink logs --out tests/lost_vote",
    "deno task shrink run.jsonl --check never_behind.ts --out found/behind",
    "deno task shrink run.jsonl --with ../after/core/mod.ts",
  ],
  parameters: shrinkOptions,
  load: async () => handlerOf((await import("./shrink.ts")).shrinkRecordings),
});

export const exportCommand = command({
  name: "export",
  summary: "convert recordings to JSON Lines, a message log or a diagram",
  description:
    "Writes recordings as JSON Lines (which every replay command reads), as one editable message log, or as a Mermaid sequence diagram.",
  examples: [
    "deno task export data/recording --out run.jsonl",
    "deno task export data/recordings --to log --out log.jsonl",
    "deno task export one.jsonl two.jsonl --to mermaid --from 40 --to-step 60 --out story.mmd",
  ],
  parameters: exportOptions,
  load: async () => handlerOf((await import("./export.ts")).exportRecordings),
});

export const viewCommand = command({
  name: "view",
  summary: "show recordings or a message log in a browser",
  description:
    "Serves a page on 127.0.0.1 that steps through a run: leaders, messages, node states and safety violations. The page " +
    "can fork the run with a message dropped or added. Pass the recordings of all nodes, or a message log. Stop with Ctrl-C.",
  examples: [
    "deno task view data/recordings",
    "deno task view one.jsonl two.jsonl three.jsonl.gz --open",
    "deno task view runs.jsonl.gz --run failover --port 8080",
  ],
  parameters: viewOptions,
  printsReadyLine: true,
  load: async () => handlerOf((await import("./view.ts")).view),
});

export const demoCommand = command({
  name: "demo",
  summary: "watch a failover, then play with a cluster in the browser",
  description:
    "Simulates three nodes that elect a leader, replicate, lose the leader and recover. Prints the events and opens the " +
    "interactive playground, with this run in its Replay tab. With --text or without a display, only prints the events.",
  examples: ["deno task demo", "deno task demo --text", "deno task demo --no-open --port 8080"],
  parameters: demoOptions,
  load: async () => handlerOf((await import("./demo.ts")).demo),
});

/** All replay commands, in the order that `--help` lists them. */
export const replayCommands: readonly AnyCommand[] = [
  replayCommand,
  explainCommand,
  diffCommand,
  forkCommand,
  shrinkCommand,
  exportCommand,
  viewCommand,
  demoCommand,
];
