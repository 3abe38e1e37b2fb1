// Explains why an entry is or is not committed, and which nodes applied it.
import { type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { Node } from "../../../core/node.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeConfiguration, many } from "../../describe/describe.ts";
import type { EntryHistory, IndexHistory } from "../timeline/index/entry_history.ts";
import type { EntryCopy } from "../timeline/index/entry_copy.ts";
import { voteResult } from "../../../core/quorum.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { capital, listInWords, nodesInWords } from "../../base/words.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import { unrecordedMembers } from "../timeline/index/runs.ts";
import { formatStepTime } from "./format_time.ts";

export function narrateCommit(timeline: Timeline, history: EntryHistory, all: IndexHistory, narrator: Narrator): void {
  const committed = history.copies.filter((copy) => copy.committed !== null);
  if (committed.length === 0) return narrateUncommitted(timeline, history, all, narrator);
  // Step 0 stands for a commit before the recording begins.
  const commits = committed.map((copy) => ({ node: copy.node, step: copy.committed ?? 0 }));
  const [first, ...others] = commits.filter(({ step }) => step > 0).sort((a, b) => a.step - b.step);
  if (first === undefined) return narrator.say(1, "The entry was committed before the recordings begin.");

  const how = whyCommitted(timeline, first.step, history.entry.index);
  const time = formatStepTime(timeline, first.step);
  narrator.say(
    1,
    `The entry is committed: node ${first.node} learns this in step ${first.step}${time}, because ${how}.`,
    [first.step],
  );
  for (const { node, step } of others) narrator.say(2, `Node ${node} learns this in step ${step}.`, [step]);
}

function whyCommitted(timeline: Timeline, step: number, index: number): string {
  const after = timeline.after(step);
  if (after.role === "leader") {
    const voters = nodesInWords(matchedVoters(after, index));
    return `${majorityHoldsPhrase(after.configuration)} the log up to this index: ${voters}`;
  }
  const { message } = timeline.step(step);
  return "from" in message ? `leader ${message.from} sent its commit index` : "its host reported it";
}

function matchedVoters(node: Node, index: number): readonly NodeId[] {
  if (node.role !== "leader") return [];
  const { configuration, own: { progress } } = node;
  const voters = allVoters(configuration);
  return configuration.members.filter((id, i) => voters.includes(id) && progress[i].match >= index);
}

/** All voters, including the outgoing ones of a joint configuration (§6). */
function allVoters({ voters, votersOutgoing }: ConfigurationIds): readonly NodeId[] {
  return [...new Set([...voters, ...votersOutgoing])].sort((a, b) => a - b);
}

function majorityHoldsPhrase(configuration: ConfigurationIds): string {
  const isJoint = configuration.votersOutgoing.length > 0;
  return isJoint
    ? "majorities of both halves of the joint configuration hold"
    : `a ${describeMajority(configuration)} holds`;
}

function describeMajority({ voters, votersOutgoing }: ConfigurationIds): string {
  if (votersOutgoing.length > 0) return "majority of both halves of the joint configuration";
  return `majority of ${many(voters.length, "voter")}`;
}

function narrateUncommitted(timeline: Timeline, history: EntryHistory, all: IndexHistory, narrator: Narrator): void {
  narrator.say(1, "The entry is not committed anywhere in these recordings.");
  for (const reason of whyUncommitted(timeline, history, all)) narrator.say(2, reason);
}

/** The sentences that say what stands in the way of a commit when the recordings end. */
function whyUncommitted(timeline: Timeline, { copies, entry }: EntryHistory, all: IndexHistory): readonly string[] {
  const winner = all.entries.find((other) =>
    other.entry.term > entry.term && other.copies.some(({ committed }) => committed !== null)
  );
  if (winner !== undefined) {
    const replacement = `An entry from term ${winner.entry.term} was committed at index ${entry.index} instead`;
    return [`${replacement}, so this entry will never be applied.`];
  }

  const [leader] = finalLeaders(timeline);
  const unrecorded = unrecordedMembers(timeline);
  const finalStates = [...timeline.state(timeline.length).values()];
  const isLatestLeader = leader !== undefined && finalStates.every((node) => node.term <= leader.term);
  if (unrecorded.length > 0 && !isLatestLeader) {
    return [`The entry may still have been committed: there is no recording of ${nodesInWords(unrecorded)}.`];
  }

  const holders = copies.filter(({ lost, replaced }) => lost === null && replaced === null).map(({ node }) => node);
  if (holders.length + unrecorded.length === 0) {
    return ["No node holds the entry any more, so it will never be applied."];
  }
  if (leader === undefined) {
    return [`${capital(nodesHold(holders))} the entry, but there is no leader to commit it when the recordings end.`];
  }
  if (!holders.includes(leader.id)) {
    const subject = `Leader ${leader.id} of term ${leader.term}`;
    return [`${subject} does not hold the entry, and will overwrite the remaining copies.`];
  }
  return whyLeaderWaits(leader, entry, holders);
}

/** Why a leader that holds the entry has not committed it. */
function whyLeaderWaits(leader: Node, { index, term }: EntryId, holders: readonly NodeId[]): readonly string[] {
  const { configuration } = leader;
  const matched = matchedVoters(leader, index);
  const isMajority = voteResult(configuration, configuration.members.map((id) => matched.includes(id))) === "won";
  if (isMajority && term < leader.term) {
    return [
      `${capital(nodesInWords(matched))} (a majority) hold the entry, but it is from term ${term}: ` +
      `leader ${leader.id} of term ${leader.term} counts replicas only for entries from its own term (§5.4.2), ` +
      "and has not committed one yet.",
    ];
  }

  const holding = matched.length === 0 ? "no voter holds" : nodesHold(matched);
  const awaited = allVoters(configuration).filter((id) => !matched.includes(id));
  const sentences = [
    `Leader ${leader.id} knows that ${holding} the entry, which is not a ${describeMajority(configuration)}: ` +
    `no acknowledgement from ${nodesInWords(awaited)}.`,
  ];
  const silent = holders.filter((id) => id !== leader.id && !matched.includes(id));
  if (silent.length > 0) {
    sentences.push(`${capital(nodesHold(silent))} the entry, but the leader has not received an acknowledgement.`);
  }
  return sentences;
}

/** `node 2 holds`, or `nodes 2 and 3 hold`. */
function nodesHold(ids: readonly NodeId[]): string {
  return `${nodesInWords(ids)} ${ids.length === 1 ? "holds" : "hold"}`;
}

/** Reports which nodes applied the entry. */
export function narrateApplied(timeline: Timeline, { copies, entry }: EntryHistory, narrator: Narrator): void {
  const done = copies.filter((copy): copy is EntryCopy & { applied: number } => (copy.applied ?? 0) > 0);
  if (done.length > 0) {
    const appliers = listInWords(done.map(({ applied, node }) => `node ${node} (reported in step ${applied})`));
    narrator.say(
      1,
      `The entry was applied on ${appliers}.`,
      done.map(({ applied }) => applied),
    );
  }
  const [first] = done;
  if (first !== undefined && isConfChange(entry)) narrateConfiguration(timeline.after(first.applied), entry, narrator);
  for (const { applied, passed, node } of copies) {
    if (passed === null || passed === 0 || applied !== null) continue;
    narrator.say(
      1,
      `Node ${node} passed the entry to its state machine in step ${passed}, which has not reported it as applied yet.`,
      [passed],
    );
  }
}

/** Reports the resulting configuration, unless later entries in the same batch may have changed it again. */
function narrateConfiguration({ applied, configuration }: Node, { index }: EntryId, narrator: Narrator): void {
  if (applied === index) narrator.say(2, `The resulting configuration is: ${describeConfiguration(configuration)}.`);
}
