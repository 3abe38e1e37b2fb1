// The options of `explore`. Most are bounds on the state space: how often each kind of event may occur in one execution.
// They load without the command, for `--help`.
import { PRESETS } from "../../testing/explore/presets.ts";
import { flag, json, negatedFlag, optional, type ValuesOf } from "../parameter.ts";
import { integer, oneOf, positive, text } from "../option_parsers.ts";

const count = integer();

export const exploreOptions = {
  preset: optional(
    "<name>",
    `one of: ${Object.keys(PRESETS).join(", ")}; ` +
      "also checks the preset's state count, unless other options change the bounds",
    oneOf(Object.keys(PRESETS)),
  ),
  nodes: optional("<n>", "initial voters (default: 3)", count),
  spares: optional("<n>", "extra nodes that can be added", count),
  terms: optional("<n>", "highest term (default: 2)", count),
  timeouts: optional("<n>", "maximum election timeouts (default: limited only by --terms)", count),
  proposals: optional("<n>", "maximum client proposals (default: 1)", count),
  duplicates: optional("<n>", "maximum duplicated messages", count),
  crashes: optional("<n>", "maximum crashes, each followed by a restart", count),
  beats: optional("<n>", "maximum heartbeat rounds", count),
  changes: optional("<n>", "maximum configuration changes", count),
  snapshots: optional("<n>", "maximum snapshots", count),
  reads: optional("<n>", "maximum linearizable reads", count),
  transfers: optional("<n>", "maximum leadership transfers", count),
  checks: optional("<n>", "maximum quorum checks", count),
  unreachable: optional("<n>", "maximum reports of an unreachable peer", count),
  drops: optional("<n>", "maximum explicit message drops (any message may also stay undelivered)", count),
  corruptions: optional("<n>", "maximum reports of a corrupt state machine", count),
  losses: optional("<n>", "maximum restarts with a log that has lost its last entry", count),
  inFlight: optional("<n>", "maximum messages in flight per link; further ones are dropped", count),
  ordered: flag("links deliver in FIFO order (default: any order)"),
  forwarding: flag("clients also send requests to followers"),
  delayedWrites: flag("writes become durable asynchronously, in order"),
  delayedApplies: flag("committed entries are applied asynchronously, in order"),
  preVote: flag("enable PreVote"),
  checkQuorum: flag("enable CheckQuorum"),
  nodeRules: flag("enable every rule of a running node, including PreVote, CheckQuorum and leases"),
  fastFailover: flag("with --node-rules, each --unreachable report is a closed connection or a waived lease"),
  symmetry: negatedFlag("treat states that differ only in node IDs as distinct"),
  recovery: flag("check that every quorum can still serve reads and writes from every state"),
  maxStates: optional(
    "<n>",
    "stop after this many states; this is not a failure, but the remaining states are unchecked",
    positive,
  ),
  record: optional("<folder>", "write a counterexample as recordings, one directory per node", text),
  json,
};

export type ExploreOptions = ValuesOf<typeof exploreOptions>;
