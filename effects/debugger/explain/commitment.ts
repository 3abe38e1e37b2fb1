// Explains why an entry is or is not committed, and which nodes applied it.
import { type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { Node } from "../../../core/node.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeConfiguration, many } from "../../describe/describe.ts";
import type { EntryCopy, EntryHistory, IndexHistory } from "../timeline/index/entry_history.ts";
import { voteResult } from "../../../core/quorum.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { capital, listInWords, nodesInWords } from "../../base/words.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import { unrecordedMembers } from "../timeline/index/runs.ts";
import { formatStepTime } from "./format_time.ts";

export function narrateCommit(timeline: Timeline, history: EntryHistory, all: IndexHistory, narrator: Narrator): void {
  const committed = history.copies.filter((copy) => copy.committed !== null);
  if (committed.length === 0) return narrateUncommitted(timeline, history, all, narrator);
  const inSteps = committed.filter((copy): copy is EntryCopy & { committed: number } => (copy.committed ?? 0) > 0)
    .sort((a, b) => a.committed - b.committed);
  const [first, ...others] = inSteps;
  if (first === undefined) return narrator.say(1, "The entry was committed before the recordings begin.");
  const { message } = timeline.step(first.committed);
  const after = timeline.after(first.committed);
  const how = after.role === "leader"
    ? `${majorityHoldsPhrase(after.configuration)} the log up to this index: ` +
      nodesInWords(matchedVoters(after, history.entry.index))
    : "from" in message
    ? `leader ${message.from} sent its commit index`
    : "its host reported it";
  const time = formatStepTime(timeline, first.committed);
  narrator.say(
    1,
    `The entry is committed: node ${first.node} learns this in step ${first.committed}${time}, because ${how}.`,
    [first.committed],
  );
  for (const { committed: step, node } of others) narrator.say(2, `Node ${node} learns this in step ${step}.`, [step]);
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
  const { entry: { index, term }, copies } = history;
  narrator.say(1, "The entry is not committed anywhere in these recordings.");
  const states = timeline.state(timeline.length);
  const holders = copies.filter(({ lost, replaced }) => lost === null && replaced === null).map(({ node }) => node);
  const replacedBy = all.entries.find((other) =>
    other.entry.term > term && other.copies.some(({ committed }) => committed !== null)
  );
  if (replacedBy !== undefined) {
    return narrator.say(
      2,
      `An entry from term ${replacedBy.entry.term} was committed at index ${index} instead, so this entry will never be applied.`,
    );
  }
  const [leader] = finalLeaders(timeline);
  const unrecorded = unrecordedMembers(timeline);
  const isLatestLeader = leader !== undefined && [...states.values()].every((node) => node.term <= leader.term);
  if (unrecorded.length > 0 && !isLatestLeader) {
    return narrator.say(
      2,
      `The entry may still have been committed: there is no recording of ${nodesInWords(unrecorded)}.`,
    );
  }
  if (holders.length + unrecorded.length === 0) {
    return narrator.say(2, "No node holds the entry any more, so it will never be applied.");
  }
  if (leader === undefined) {
    const verb = holders.length === 1 ? "holds" : "hold";
    const subject = capital(nodesInWords(holders));
    return narrator.say(
      2,
      `${subject} ${verb} the entry, but there is no leader to commit it when the recordings end.`,
    );
  }
  const known = matchedVoters(leader, index);
  const voters = allVoters(leader.configuration);
  if (!holders.includes(leader.id)) {
    return narrator.say(
      2,
      `Leader ${leader.id} of term ${leader.term} does not hold the entry, and will overwrite the remaining copies.`,
    );
  }
  const missing = voters.filter((id) => !known.includes(id));
  const isMajority =
    voteResult(leader.configuration, leader.configuration.members.map((id) => known.includes(id))) === "won";
  if (isMajority && term < leader.term) {
    const majority = capital(nodesInWords(known));
    return narrator.say(
      2,
      `${majority} (a majority) hold the entry, but it is from term ${term}: ` +
        `leader ${leader.id} of term ${leader.term} counts replicas only for entries from its own term (§5.4.2), ` +
        "and has not committed one yet.",
    );
  }
  const holding = known.length === 0
    ? "no voter holds"
    : `${nodesInWords(known)} ${known.length === 1 ? "holds" : "hold"}`;
  const awaited = nodesInWords(missing);
  const needed = describeMajority(leader.configuration);
  narrator.say(
    2,
    `Leader ${leader.id} knows that ${holding} the entry, which is not a ${needed}: no acknowledgement from ${awaited}.`,
  );
  const silent = holders.filter((id) => id !== leader.id && !known.includes(id));
  if (silent.length > 0) {
    const verb = silent.length === 1 ? "holds" : "hold";
    narrator.say(
      2,
      `${capital(nodesInWords(silent))} ${verb} the entry, but the leader has not received an acknowledgement.`,
    );
  }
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
  for (const { applied, handed, node } of copies) {
    if (handed === null || handed === 0 || applied !== null) continue;
    narrator.say(
      1,
      `Node ${node} passed the entry to its state machine in step ${handed}, which has not reported it as applied yet.`,
      [handed],
    );
  }
}

/** Reports the resulting configuration, unless later entries in the same batch may have changed it again. */
function narrateConfiguration({ applied, configuration }: Node, { index }: EntryId, narrator: Narrator): void {
  if (applied === index) narrator.say(2, `The resulting configuration is: ${describeConfiguration(configuration)}.`);
}
