/**
 * Mutants of leader-only features: reads, transfers, changes of the configuration (§6, §8, thesis §3.10, §6.4).
 *
 * @module
 */
import type { Mutant } from "../mutant.ts";
import {
  A_LASTING_JOINT,
  A_LEASE,
  A_READ,
  A_READ_AND_A_RESTART,
  FAILED_TRANSFERS,
  MEMBERS,
  MEMBERS_WHILE_LEADERS_CHANGE,
  NETWORK_OF_THREE,
  REPAIRS,
  TWO_LEAVE,
  TWO_LEAVE_TOGETHER,
  TWO_READS,
} from "../detectors.ts";

export const LEADERSHIP: readonly Mutant[] = [
  {
    name: "two-changes-at-a-time",
    area: "protocol",
    file: "core/propose.ts",
    find: `  if (pendingConfIndex > leader.applied) return "ConfChangePending";\n`,
    replace: "  void pendingConfIndex;\n",
    description: "A configuration change is accepted while another one is in progress. TinyKV's Raft unit tests do " +
      "not check this.",
    detector: TWO_LEAVE,
    expected: ["One configuration change at a time"],
  },
  {
    name: "joint-majority-counted-as-one",
    area: "protocol",
    file: "core/quorum.ts",
    find: `  return configuration.outgoing.length === 0
    ? incoming
    : Math.min(incoming, majorityMatch(configuration.outgoing, reached, min));`,
    replace: "  return incoming;",
    description: "In a joint configuration, only the new majority has to acknowledge an entry (§6).",
    detector: TWO_LEAVE_TOGETHER,
    expected: ["A commit has a majority of durable"],
  },
  {
    name: "never-leaves-the-joint-configuration",
    area: "protocol",
    file: "core/propose.ts",
    find: "  if (!configuration.autoLeave || applied < own.pendingConfIndex) return noEffects(leader);",
    replace: "  if (applied >= 0 || configuration.autoLeave || own.pendingConfIndex < 0) return noEffects(leader);",
    description: "The leader never proposes to leave a joint configuration, which blocks all further changes.",
    detector: MEMBERS,
    expected: ["The cluster recovers"],
  },
  {
    name: "transfer-never-ends",
    area: "protocol",
    file: "core/leader.ts",
    find: "    own.transfer = O.none;\n",
    replace: "",
    description: "A leadership transfer to an unreachable node never times out, and blocks all proposals (thesis " +
      "§3.10). TinyKV's tests miss this bug.",
    detector: FAILED_TRANSFERS,
    expected: ["Recovery", "The cluster recovers"],
  },
  {
    name: "reads-before-the-first-own-commit",
    area: "protocol",
    file: "core/read_index.ts",
    find: "  if (!hasCommittedInTerm(leader)) {",
    replace: "  if (leader.term < 0) {",
    description: "A new leader serves reads before it has committed an entry of its term (§8), so reads can miss " +
      "acknowledged writes. etcd had this bug.",
    detector: A_READ,
    expected: ["Reads are linearizable"],
  },
  {
    name: "reads-without-a-quorum",
    area: "protocol",
    file: "core/read_index.ts",
    find: '    case "safe": {',
    replace: '    case "leaseBased": {',
    also: [{
      file: "core/read_index.ts",
      find: '    case "leaseBased": // trusts',
      replace: '    case "safe": // trusts',
    }],
    description: "A leader serves reads without confirming its leadership, so a partitioned leader returns stale " +
      "values. etcd and Consul did this by default for years, as Jepsen showed.",
    detector: A_READ,
    expected: ["Reads are linearizable"],
  },
  {
    name: "any-answer-confirms-a-read",
    area: "protocol",
    file: "core/heartbeat.ts",
    find: "!confirmReads(after, from, read.value, replication)",
    replace: "!confirmReads(after, from, leader.own.reads.confirmed + leader.own.reads.pending.length, replication)",
    description: "The response to an earlier heartbeat confirms a read that was requested later.",
    detector: TWO_READS,
    expected: ["Reads are linearizable"],
  },
  {
    name: "reads-what-the-leader-has-applied",
    area: "protocol",
    file: "core/read_index.ts",
    find: "        pending: [...pending, { index: leader.commit, request }],",
    replace: "        pending: [...pending, { index: leader.applied, request }],",
    description: "A read waits for the applied index of the leader instead of its commit index.",
    detector: NETWORK_OF_THREE,
    expected: ["Reads are linearizable"],
  },
  {
    name: "read-context-reused",
    area: "protocol",
    file: "core/step.ts",
    find: "  if (message.term < node.term) return stepStaleTerm(node, message);",
    replace: `  if (message.term < node.term) {
    return message.type === "HeartbeatResponse" && node.role === "leader" ? stepRole(node, message) : stepStaleTerm(node, message);
  }`,
    description: "After a restart, a leader numbers its reads from 1 again, so responses for earlier reads confirm " +
      "new ones. In etcd, a retried read reused its context (issue 20418).",
    detector: A_READ_AND_A_RESTART,
    expected: ["The reducer refuses nothing", "Reads are linearizable"],
  },

  {
    name: "change-before-the-first-own-commit",
    area: "protocol",
    file: "core/roles.ts",
    find: "    pendingConfIndex: lastIndex,",
    replace: "    pendingConfIndex: 0,",
    description: "A new leader changes the configuration before it has committed an entry of its term, so two " +
      "majorities may not overlap. This bug was found in Raft's single-server membership changes in 2015.",
    detector: MEMBERS_WHILE_LEADERS_CHANGE,
    expected: ["One configuration change at a time"],
  },

  {
    name: "joint-election-counted-as-one",
    area: "protocol",
    file: "core/quorum.ts",
    find: "  const outgoing = majorityVote(configuration.outgoing, votes);",
    replace: "  const outgoing = incoming;",
    description: "In a joint configuration, a candidate is elected by the new majority alone (§6).",
    detector: A_LASTING_JOINT,
    expected: ["Election Safety"],
  },
  {
    name: "lease-ignores-clock-drift",
    area: "protocol",
    file: "core/lease.ts",
    find: "(1 - MAX_DRIFT)",
    replace: "(1 - 0 * MAX_DRIFT)",
    description: "A lease lasts as long as its promises, so it outlasts them on a slow clock.",
    detector: A_LEASE,
    expected: ["At most one lease at a time"],
  },
  {
    name: "restart-forgets-the-promise",
    area: "protocol",
    file: "core/start.ts",
    find: "stored.term > 0 &&",
    replace: "stored.term < 0 &&",
    description: "A restarted node votes at once, although it promised not to just before it stopped.",
    detector: A_LEASE,
    expected: ["At most one lease at a time"],
  },
  {
    name: "promise-does-not-bind-the-vote",
    area: "protocol",
    file: "core/vote.ts",
    find: "return isPromised(node) ?",
    replace: "return isPromised(node) && request.term < 0 ?",
    description: "A node votes as soon as its ticks say that the leader is gone. Ticks arrive in bursts after a pause.",
    detector: A_LEASE,
    expected: ["At most one lease at a time"],
  },
  {
    name: "corrupt-candidate-keeps-campaigning",
    area: "protocol",
    file: "core/facts.ts",
    find: "withdrawIfBarred(learn(node, fact))",
    replace: "learn(withdrawIfBarred(node), fact)",
    description: "A candidate that turns out to be corrupt still counts the votes that are in flight.",
    detector: REPAIRS,
    expected: ["An unfit node never becomes leader"],
  },
  {
    name: "repaired-log-votes-for-anyone",
    area: "protocol",
    file: "core/vote.ts",
    find: "whyUnsupported(node, request.term, request.last)",
    replace: "O.none",
    description:
      "After a repair, a node compares candidates with what is left of its log, so a leader can lack a committed entry.",
    detector: REPAIRS,
    expected: ["No vote for a candidate without the lost entries"],
  },
];
