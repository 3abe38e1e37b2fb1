// The mistakes of a host that a log or a run of `fuzzRaft` shows directly. Each row has the words for what was
// observed, and the breaches of the contract that may cause it, most likely first. `mistakes.ts` adds the failures that
// only suggest a mistake.
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cause } from "../../../checks/mod.ts";
import { describeObjection } from "../../../describe/describe.ts";
import type { Mistake, ObservationKind, Report } from "./mistake_facts.ts";
import { describeMalformed } from "../../native/describe_malformed.ts";
import { MALFORMED_CAUSES } from "./malformed_inputs.ts";
import type { Breach } from "./rules.ts";
import { OBJECTION_CAUSES, possible, proven } from "./objection_causes.ts";

export interface Row<Facts> {
  /** What was observed, as a clause. */
  readonly says: (facts: Facts) => string;
  readonly causes: readonly Cause<Facts>[];
}

/** The name of each report, the effect that asks for it, and the breach if it is missing. */
export const REPORTS: Readonly<Record<Report, { name: string; effect: string; breach: Breach }>> = {
  persisted: { name: "Persisted", effect: "a Persist", breach: "persisted" },
  ownVote: { name: "vote of its own", effect: "a Persist", breach: "ownMessages" },
  ownPreVote: { name: "pre-vote of its own", effect: "a Persist", breach: "ownMessages" },
  ownAcknowledgement: { name: "acknowledgement of its own", effect: "a Persist", breach: "ownMessages" },
  applied: { name: "Applied", effect: "an Apply", breach: "apply" },
  restored: { name: "SnapshotAvailable or SnapshotUnavailable", effect: "a RestoreSnapshot", breach: "restore" },
  newSnapshot: { name: "new SnapshotAvailable", effect: "a SnapshotWanted", breach: "snapshotWanted" },
  snapshotStatus: { name: "SnapshotStatus", effect: "an InstallSnapshot", breach: "snapshotStatus" },
};

const BROKEN_PROMISES = {
  term: "shows a lower term than before",
  vote: "votes for a second candidate in one term",
  entries: "lacks entries that it has acknowledged",
} as const;

export const OBSERVATIONS: { readonly [Kind in ObservationKind]: Row<Mistake<Kind>> } = {
  // Steps, ticks and reports.
  "malformed-input": { says: describeMalformed, causes: MALFORMED_CAUSES },
  "old-state": {
    says: ({ lostInput, node }) =>
      `node ${node} is stepped in an old state, which loses the result of its ${lostInput}`,
    causes: [proven("oldState")],
  },
  "constant-random": {
    says: ({ node, random, timeouts }) =>
      `node ${node} times out ${timeouts} times, and each of its ticks has random ${random}`,
    causes: [proven("random")],
  },
  "no-ticks-while-busy": {
    says: ({ node }) => `node ${node} gets no Tick while it handles other inputs for more than five election timeouts`,
    causes: [proven("tick")],
  },
  "no-ticks-for-long": {
    says: ({ ms, node }) => `node ${node} gets no Tick in ${Math.round(ms / 1000)} s`,
    causes: [proven("tick")],
  },
  "no-ticks-while-leaderless": {
    says: ({ node, rejections }) => `node ${node} gets no Tick while ${rejections} requests find no leader`,
    causes: [proven("tick")],
  },
  "ticks-too-fast": {
    says: ({ ms, node, ticks, usualMs }) =>
      `the ticks of node ${node} come too fast: ${ticks} in ${Math.round(ms)} ms, ` +
      `but after its start one every ${Math.round(usualMs)} ms`,
    causes: [proven("tickPace")],
  },
  "report-missing": {
    says: ({ index = null, node, peer, report, ticks }) => {
      const name = REPORTS[report].name + (index === null ? "" : ` for index ${index}`);
      return `node ${node} gets no ${name} in the ${ticks} ticks after ${REPORTS[report].effect}` +
        (peer === null ? "" : ` for node ${peer}`);
    },
    causes: Object.values(REPORTS).map(({ breach }) =>
      proven(breach, ({ report }) => REPORTS[report].breach === breach)
    ),
  },

  // Restarts.
  "restarts-empty": {
    says: ({ lastIndex, node, term }) =>
      `node ${node} restarts empty, but had stored term ${term} and entries up to index ${lastIndex}`,
    causes: [proven("restart")],
  },
  "term-lost": {
    says: ({ node, stored, term }) => `node ${node} restarts in term ${term}, but had stored term ${stored}`,
    causes: [proven("hardState")],
  },
  "vote-lost": {
    says: ({ candidate, node, term }) =>
      `node ${node} restarts without the vote for node ${candidate} that it had stored in term ${term}`,
    causes: [proven("hardState")],
  },
  "entries-lost": {
    says: ({ lastIndex, node, stored }) =>
      `node ${node} restarts with a log that ends at index ${lastIndex}, but index ${stored} was reported as stored`,
    causes: [proven("entries")],
  },
  "acknowledged-entries-lost": {
    says: ({ acknowledged, lastIndex, node }) =>
      `node ${node} restarts with a log that ends at index ${lastIndex}, ` +
      `but had told a peer that it has index ${acknowledged}`,
    causes: [proven("entries")],
  },
  "entry-revived": {
    says: ({ entry, node }) =>
      `node ${node} restarts with index ${entry.index} of term ${entry.term}, which a later write had replaced`,
    causes: [proven("truncation")],
  },
  "entry-changed": {
    says: ({ entry, node }) =>
      `node ${node} restarts with other data at index ${entry.index} of term ${entry.term} than it had stored`,
    causes: [proven("entryData")],
  },
  "commit-lost": {
    says: ({ commit, node, stored }) =>
      `node ${node} restarts with commit index ${commit}, but had stored commit index ${stored}`,
    causes: [proven("commit")],
  },

  // Inputs that contradict what the node has asked for.
  "objection": {
    says: ({ effect, input, lacksApplied, node, reason }) =>
      `node ${node} answers ${input} with ${effect}: ${describeObjection(reason)}` +
      (lacksApplied ? ". It has had no Applied" : ""),
    causes: OBJECTION_CAUSES,
  },
  "runs-after-fault": {
    says: ({ node }) => `node ${node} keeps running after a Fault`,
    causes: [proven("fault")],
  },
  "persisted-made-up": {
    says: ({ node }) => `node ${node} gets a Persisted that no Persist has asked for since its start`,
    causes: [proven("writeOrder")],
  },
  "persisted-out-of-order": {
    says: ({ node }) => `node ${node} gets the Persisted of one write after that of a later write`,
    causes: [proven("writeOrder")],
  },
  "applied-too-far": {
    says: ({ index, node, offered }) =>
      `node ${node} gets Applied for index ${index}, but its Apply effects end at index ${offered}`,
    causes: [proven("apply")],
  },
  "applied-out-of-order": {
    says: ({ index, node, previous }) =>
      `node ${node} gets Applied for index ${index} after Applied for index ${previous}`,
    causes: [proven("apply")],
  },
  "snapshot-too-far": {
    says: ({ node, offered, snapshot: { index, term } }) =>
      `node ${node} gets a snapshot at index ${index} of term ${term}, but its Apply effects end at index ${offered}`,
    causes: [proven("snapshot")],
  },
  "snapshot-of-wrong-term": {
    says: ({ entryTerm, node, snapshot: { index, term } }) =>
      `node ${node} gets a snapshot at index ${index} of term ${term}, but that entry has term ${entryTerm}`,
    causes: [proven("snapshot")],
  },
  "read-context-reused": {
    says: ({ node }) => `node ${node} forwards two reads with the same context`,
    causes: [proven("readContext")],
  },

  // Membership.
  "restart-with-other-members": {
    says: ({ expected, index, members, node }) =>
      `node ${node} restarts at applied index ${index} with ${inWords(members)}, but had ${inWords(expected)} there`,
    causes: [proven("storedConfiguration")],
  },
  "start-with-other-members": {
    says: ({ expected, members, node, other }) =>
      `node ${node} starts with ${inWords(members)}, but node ${other} started with ${inWords(expected)}`,
    causes: [proven("firstConfiguration")],
  },
  "snapshot-with-other-members": {
    says: ({ expected, index, members, node }) =>
      `node ${node} gets a snapshot at index ${index} with ${inWords(members)}, but had ${inWords(expected)} there`,
    causes: [proven("snapshot")],
  },
  "change-skipped": {
    says: ({ applied, index, node }) =>
      `node ${node} gets Applied for index ${applied}, but no ApplyConfChange before it for the change at index ${index}`,
    causes: [proven("confChange")],
  },
  "change-not-pending": {
    says: ({ node }) =>
      `node ${node} gets an ApplyConfChange, but no Apply has a configuration change that waits for one`,
    causes: [proven("discard", ({ followsSnapshot }) => followsSnapshot), proven("confChange")],
  },
  "change-has-other-result": {
    says: ({ expected, index, members, node, other }) =>
      `the change at index ${index} leaves node ${node} with ${inWords(members)}, ` +
      `but left node ${other} with ${inWords(expected)}`,
    causes: [proven("veto")],
  },
  "change-has-other-base": {
    says: ({ expected, index, members, node, other }) =>
      `node ${node} applies the change at index ${index} to ${inWords(members)}, ` +
      `but node ${other} to ${inWords(expected)}`,
    causes: [proven("storedConfiguration", ({ isRestart }) => isRestart), proven("firstConfiguration")],
  },

  // What the messages of a run of `fuzzRaft` show.
  "sent-to-wrong-node": {
    says: ({ node, receiver, sentTo }) => `node ${node} sends a message for node ${receiver} only to node ${sentTo}`,
    causes: [proven("send")],
  },
  "stray-answered": {
    says: ({ node }) => `node ${node} answers a request that is addressed to another node`,
    causes: [proven("receiver")],
  },
  "sent-before-write": {
    says: ({ node, promise }) => {
      const act = "term" in promise ? `grants its vote in term ${promise.term}` : `acknowledges index ${promise.index}`;
      return `node ${node} ${act}, but has written nothing to its store since the request`;
    },
    causes: [
      proven("writeOrder", (facts) => facts.hasEarlyVote && facts.hasEarlyAcknowledgement),
      proven("hardState", (facts) => facts.hasEarlyVote),
      proven("entries"),
    ],
  },
  "promise-broken": {
    says: ({ hasRestarted, node, promise }) =>
      `${hasRestarted ? "after" : "without"} a restart, node ${node} ${BROKEN_PROMISES[promise]}`,
    causes: [
      possible("oldState", (facts) => !facts.hasRestarted),
      possible("writeOrder", (facts) => !facts.hasRestarted && facts.promise === "term"),
      possible("restart", (facts) => facts.hasRestarted && facts.losesHardState && facts.losesEntries),
      possible("hardState", (facts) => facts.hasRestarted && facts.promise !== "entries"),
      possible("truncation", (facts) => isLostInRestart(facts) && facts.hasOverwrite && !facts.isEmpty),
      possible("entries", isLostInRestart),
      possible("restart", (facts) => facts.hasRestarted && facts.isEmpty),
    ],
  },
};

function isLostInRestart({ hasRestarted, promise }: Mistake<"promise-broken">): boolean {
  return hasRestarted && promise === "entries";
}

/** What was observed, as a clause. */
export function describeMistake<Kind extends ObservationKind>(mistake: Mistake<Kind>): string {
  return OBSERVATIONS[mistake.kind].says(mistake);
}

function inWords({ learners, learnersNext, voters, votersOutgoing }: ConfigurationIds): string {
  const list = (ids: readonly NodeId[]): string => `[${ids.toSorted((a, b) => a - b).join(", ")}]`;
  const others = Object.entries({ votersOutgoing, learners, learnersNext }).filter(([, ids]) => ids.length > 0);
  return [["voters", voters] as const, ...others].map(([name, ids]) => `${name} ${list(ids)}`).join(" and ");
}
