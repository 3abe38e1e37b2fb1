// The formats of message logs, and everything that the checker, the hints and the report must know about each.
import type { Gap } from "../../checks/mod.ts";

/**
 * The origin of a message log. `tinykv`, `etcd` and `raft-rs` are those libraries' messages, and `figure-2` is any RPC
 * with the paper's fields. The formats that end in `-log` are a library's default logging.
 */
export type LogFormat =
  | "raftfold"
  | "tinykv"
  | "etcd"
  | "etcd-trace"
  | "etcd-transcript"
  | "etcd-log"
  | "raft-rs"
  | "raft-rs-log"
  | "hashicorp-log"
  | "figure-2";

interface FormatTraits {
  /** The name in reports. */
  readonly name: string;
  /** What to do if a test fails and its log shows no cause. */
  readonly advice?: string;
  /** Why no log of this format shows every delivery. */
  readonly gap?: Gap;
  /** The lines are a server's default logging, which has elections but no appends or heartbeats. */
  readonly isDefaultLog?: true;
  /** A line holds a request together with its response. */
  readonly hasWholeCalls?: true;
  /** The library's own tests build nodes by hand and make up messages. */
  readonly hasUnitTests?: true;
  /** Correct implementations may put their previous term into a positive response. */
  readonly hasInexactTerms?: true;
  /** The library's tests expect an empty entry after each election, which Figure 2 does not require. */
  readonly needsEmptyEntry?: true;
  /** A removed peer may be created again, empty, under the same id. */
  readonly reusesRemovedIds?: true;
  /** Restarts are not logged, and leaders send entries before they have persisted them. */
  readonly hidesLostAppends?: true;
  /** No line says that a follower has found a leader. */
  readonly hidesFoundLeaders?: true;
}

const DEFAULT_LOG = { isDefaultLog: true, gap: { kind: "defaultLog" } } as const;

export const FORMATS: Readonly<Record<LogFormat, FormatTraits>> = {
  "raftfold": { name: "raftfold" },
  "tinykv": {
    name: "TinyKV eraftpb",
    advice: "The trace lines in docs/guides/tinykv.md show more of a TinyKV test.",
    hasUnitTests: true,
    hasInexactTerms: true,
    needsEmptyEntry: true,
    reusesRemovedIds: true,
  },
  "etcd": { name: "etcd raftpb", hasUnitTests: true, needsEmptyEntry: true },
  "etcd-trace": { name: "etcd-io/raft trace", gap: { kind: "trace" } },
  "etcd-transcript": { name: "etcd-io/raft test transcript" },
  "etcd-log": { name: "etcd's default log", ...DEFAULT_LOG, hasUnitTests: true },
  "raft-rs": { name: "raft-rs", hidesLostAppends: true },
  "raft-rs-log": { name: "raft-rs's default log", ...DEFAULT_LOG },
  "hashicorp-log": { name: "hashicorp/raft's default log", ...DEFAULT_LOG, hidesFoundLeaders: true },
  "figure-2": {
    name: "Figure 2 RPCs",
    advice: "RPCs do not show timers, persistence or the order in which entries are applied.",
    hasWholeCalls: true,
  },
};

/** The neutral line, which any implementation can log. */
export const LINE_TO_ADD: string = "For any other Raft, log one line at the end of each RPC handler: " +
  '{"from":"a","to":"b","request":{"term":2,"candidateId":"a","lastLogIndex":0,"lastLogTerm":0},"response":{"term":2,"voteGranted":true}}' +
  ", with the fields of the paper's Figure 2 (see docs/reference/message-logs.md)";

export const SUPPORTED_FORMATS: string =
  'Supported formats: raftfold message logs (JSON Lines that start with {"nodes":[1,2,3]}) and recordings (serve --record); ' +
  "the messages of TinyKV, etcd and raft-rs; etcd-io/raft traces and test transcripts; " +
  `the default logs of etcd, raft-rs and hashicorp/raft. ${LINE_TO_ADD}`;
