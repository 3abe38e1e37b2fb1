// Mutants of replication: logs, acknowledgements, commits (§5.3, §5.4, §7).
import type { Mutant } from "../mutant.ts";
import {
  A_LATE_ACKNOWLEDGEMENT,
  A_READ,
  BUSY,
  DELAYED_WRITES,
  DISKS_BEHIND,
  MEMBERS,
  NETWORK,
  NETWORK_OF_THREE,
  NO_CLIENTS,
  SHORT_MESSAGES,
  SNAPSHOTS,
  THREE_TERMS,
} from "../detectors.ts";

export const REPLICATION: readonly Mutant[] = [
  {
    name: "heartbeats-unanswered",
    area: "protocol",
    file: "core/heartbeat.ts",
    find: "  return withEffect(",
    replace: "  return noEffects(",
    description: "Followers do not respond to heartbeats, so the leader cannot confirm its leadership. Seen in a " +
      "popular TinyKV solution.",
    detector: NETWORK_OF_THREE,
    expected: ["Leader Work", "Recovery", "The cluster recovers"],
  },
  {
    name: "leads-without-an-entry-of-its-own",
    area: "protocol",
    file: "core/candidate.ts",
    find: "  return appendNoop(becomeLeader(candidate));",
    replace: "  return noEffects(becomeLeader(candidate));",
    description: "A new leader appends no empty entry, so entries of earlier terms stay uncommitted until a client " +
      "writes (§8). Seen in a TinyKV solution.",
    detector: A_READ,
    expected: ["Goals are in reach"],
  },
  {
    name: "proposals-are-not-appended",
    area: "protocol",
    file: "core/propose.ts",
    find: `  const replication = appendProposals(after, entries);`,
    replace: `  const replication = appendProposals(after, entries.length > 1 ? entries.slice(1) : entries);`,
    description: "The leader does not append the first proposal of a batch. Seen in a TinyKV solution.",
    detector: NETWORK_OF_THREE,
    expected: ["Recovery", "Right Replies", "Lasting Writes", "Timely Answers"],
  },
  {
    name: "proposals-vanish",
    area: "protocol",
    file: "core/propose.ts",
    find: `  return withEffect(node, rejection(request, "NoLeader"));`,
    replace: "  void request;\n  return noEffects(node);",
    description: "A proposal is silently dropped while there is no leader, so its client never gets a response. " +
      "Seen in a TinyKV solution.",
    detector: BUSY,
    caughtAt: 14,
    expected: ["Timely Answers"],
  },
  {
    name: "does-not-compare-logs",
    area: "protocol",
    file: "core/append.ts",
    find: "  if (!log.matches(prev.index, prev.term)) return",
    replace: "  if (!log.knows(prev.index)) return",
    description: "A follower appends without comparing the term of the previous entry (§5.3).",
    detector: THREE_TERMS,
    expected: ["Whole logs match"],
  },
  {
    name: "commits-earlier-terms-by-counting",
    area: "protocol",
    file: "core/commit.ts",
    find: "index > commit && term !== 0 && log.matches(index, term) ?",
    replace: "index > commit && term !== 0 && log.matches(index, log.termAt(index)) ?",
    description: "An entry of an earlier term is committed as soon as a majority has it, and can still be replaced " +
      "(Figure 8).",
    detector: NETWORK_OF_THREE,
    expected: ["A commit has a majority", "A leader counts only"],
  },
  {
    name: "acknowledges-its-whole-log",
    area: "protocol",
    file: "core/append.ts",
    find: "  return ackWhenDurable(after, accepted(follower, from, last));",
    replace: "  return ackWhenDurable(after, accepted(follower, from, after.log.last.index));",
    description: "A follower acknowledges its whole log, which may end in entries that the leader never had. " +
      "TinyKV's tests miss this bug.",
    detector: NETWORK_OF_THREE,
    expected: ["An acknowledgement covers"],
  },
  {
    name: "match-moves-back",
    area: "protocol",
    file: "core/progress.ts",
    find: `  return index > progress.match || (index === progress.match && progress.state === "probe");`,
    replace: "  void [progress, index];\n  return true;",
    description: "A late acknowledgement lowers a follower's match index. TinyKV's tests miss this bug.",
    detector: NETWORK,
    expected: ["What a leader knows"],
  },
  {
    name: "a-late-append-cuts-the-log",
    area: "protocol",
    file: "core/append.ts",
    find: "  const held = log.agreement(entries);",
    replace: "  const held = 0;",
    description: "A delayed Append truncates entries that the follower has since acknowledged. Figure 2 allows " +
      "deleting only conflicting entries.",
    detector: NETWORK_OF_THREE,
    expected: ["The reducer refuses nothing", "Promises are kept", "A commit has a majority", "Leader Completeness"],
  },
  {
    name: "believes-every-commit-index",
    area: "protocol",
    file: "core/append.ts",
    find: "  after.commit = Math.max(commit, Math.min(message.commit, last));",
    replace: "  after.commit = Math.max(commit, message.commit);",
    description:
      "A follower advances its commit index beyond the last entry that the leader's message has verified (Figure 2).",
    detector: SHORT_MESSAGES,
    expected: ["The reducer refuses nothing"],
  },
  {
    name: "heartbeats-tell-of-no-commit",
    area: "protocol",
    file: "core/replicate.ts",
    find: "      const commit = Math.min(progress[i].match, committed);",
    replace: "      const commit = Math.min(progress[i].match, committed, 0);",
    description: "Heartbeats carry no commit index. If the last Append is lost, a follower learns of the commit " +
      "only with the next write. An implementation with this bug can pass all 75 TinyKV tests.",
    detector: NO_CLIENTS,
    expected: ["The cluster recovers"],
  },
  {
    name: "heartbeats-tell-of-every-commit",
    area: "protocol",
    file: "core/replicate.ts",
    find: "      const commit = Math.min(progress[i].match, committed);",
    replace: "      const commit = committed;",
    description:
      "Heartbeats carry the leader's commit index even to followers whose logs may not match up to that index.",
    detector: NETWORK_OF_THREE,
    expected: ["The reducer refuses nothing", "What is committed stays"],
  },
  {
    name: "paused-for-ever",
    area: "protocol",
    file: "core/progress.ts",
    find: `  return live.state !== "snapshot" && live.paused ? { ...live, paused: false } : live;`,
    replace: "  return live;",
    description: "The leader sends only one probe to a follower. If that message is lost, replication to the " +
      "follower never resumes.",
    detector: NETWORK_OF_THREE,
    expected: ["Recovery", "The cluster recovers"],
  },
  {
    name: "commits-what-its-own-disk-lacks",
    area: "protocol",
    file: "core/commit.ts",
    find: "  const index = quorumMatch(configuration, progress, commit);",
    replace: `  const own = configuration.members.indexOf(leader.id);
  const index = quorumMatch(configuration, progress.map((peer, i) => i === own ? { match: log.last.index } : peer));`,
    description: "A leader counts itself for the majority before its own write is durable (thesis §10.2.1).",
    detector: NETWORK_OF_THREE,
    expected: ["A commit has a majority"],
  },
  {
    name: "acknowledgement-overtakes-the-disk",
    area: "protocol",
    file: "core/append.ts",
    find: "  return ackWhenDurable(after, accepted(follower, from, last));",
    replace:
      `  if (held === entries.length) return [after, [{ type: "Send", message: accepted(follower, from, last) }]];
  return ackWhenDurable(after, accepted(follower, from, last));`,
    description: "An Append that repeats known entries is acknowledged although these entries are not durable yet. " +
      "Any implementation with asynchronous writes must prevent this.",
    detector: DELAYED_WRITES,
    expected: ["Promises are durable"],
  },
  {
    name: "snapshot-leaves-the-configuration",
    area: "protocol",
    file: "core/install_snapshot.ts",
    find: "  after.configuration = restored.right;\n",
    replace: "",
    description: "Installing a snapshot does not replace the configuration, so the node computes quorums from the " +
      "old configuration.",
    detector: MEMBERS,
    caughtAt: 5,
    expected: ["The cluster recovers", "An election has", "A commit has", "One configuration"],
  },
  {
    name: "a-late-write-is-acknowledged",
    area: "protocol",
    file: "core/durable.ts",
    find: "  const stored = term === node.term && last.index > node.stable && node.log.matches(last.index, last.term);",
    replace: "  const stored = last.index > node.stable && last.index <= node.log.last.index;",
    description: "A write is reported as durable after its entries were replaced by entries that are not durable " +
      "yet. The replacements can even have the same index and term (ABA), which etcd had to rule out when it added " +
      "asynchronous writes.",
    detector: DISKS_BEHIND,
    expected: ["What a node takes to be durable"],
  },

  {
    name: "replaced-entries-count-as-durable",
    area: "protocol",
    file: "core/append.ts",
    find: "      after.stable = Math.min(follower.stable, first - 1);",
    replace: "      after.stable = follower.stable;",
    description: "Entries that overwrite durable entries count as durable before they are written.",
    detector: DISKS_BEHIND,
    expected: ["What a node takes to be durable"],
  },
  {
    name: "accepts-stale-acknowledgements",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  if (message.term < node.term) {
    return message.type === "AppendResponse" && node.role === "leader" ? stepRole(node, message) : stepStaleTerm(node, message);
  }`,
    description: "An acknowledgement from an earlier term counts in the current term, so entries commit without a " +
      "majority. TinyKV's tests miss this bug.",
    detector: A_LATE_ACKNOWLEDGEMENT,
    expected: ["A commit has", "Leader Completeness", "What is committed stays"],
  },
  {
    name: "never-compacts",
    area: "protocol",
    file: "core/compact.ts",
    find: "  after.log = node.log.compact(index);",
    replace: "  after.log = node.log;",
    description: "Compaction keeps the entries in memory, so the log grows without limit. TinyKV's Raft unit tests " +
      "miss this bug.",
    detector: SNAPSHOTS,
    expected: ["Every queue has an end"],
  },
];
