// Describes what a step has changed in its node's state, field by field.
import * as O from "fp-ts/lib/Option.js";
import type { Log } from "../../../core/log.ts";
import type { Leader, Node, Votes } from "../../../core/node.ts";
import type { Progress } from "../../../core/progress.ts";
import type { Timeline } from "../timeline/timeline.ts";
import {
  describeConfiguration,
  describeOwnStatus,
  many,
  position,
  positions,
  roleInWords,
} from "../../describe/describe.ts";
import { isPromised } from "../../../core/lease.ts";

/** Labelled fields, each with a function that formats its value. */
type Fields<Of> = readonly (readonly [name: string, value: (of: Of) => string | number])[];

/** The fields that the log of any Raft can show. */
const LOGGED_FIELDS: Fields<Node> = [
  ["role", ({ role }) => roleInWords(role)],
  ["term", ({ term }) => term],
  ["vote", ({ vote }) => orNone(vote)],
  ["leader", ({ lead }) => orNone(lead)],
  ["commit index", ({ commit }) => commit],
];

const NODE_FIELDS: Fields<Node> = [
  ...LOGGED_FIELDS,
  ["applied index", ({ applied }) => applied],
  ["last durable index", ({ stable }) => stable],
  ["members", ({ configuration }) => describeConfiguration(configuration)],
  ["available snapshot", ({ snapshot }) => orNone(O.map(position)(snapshot))],
  ["snapshot being written", ({ pendingSnapshot }) => orNone(O.map(position)(pendingSnapshot))],
  ["election timer", ({ electionElapsed }) => many(electionElapsed, "tick")],
  ["election timeout", ({ timeout }) => O.isSome(timeout) ? many(timeout.value, "tick") : "not chosen yet"],
  ["reads that wait for the first commit of the term", ({ heldReads }) => heldReads.length],
  ["promise not to vote", (node) => isPromised(node) ? "running" : "none"],
  ["condition", ({ election }) => describeOwnStatus(election.status)],
  ["entries lost up to", ({ election }) => orNone(O.map(position)(election.lost))],
];

const LEADER_FIELDS: Fields<Leader["own"]> = [
  ["heartbeat timer", ({ heartbeatElapsed }) => many(heartbeatElapsed, "tick")],
  ["transfer target", ({ transfer }) => O.isSome(transfer) ? transfer.value.transferee : "nobody"],
  ["not applied yet", ({ uncommittedSize }) => many(uncommittedSize, "byte")],
  ["pending reads", ({ reads }) => reads.pending.length],
  ["reads confirmed", ({ reads }) => reads.confirmed],
  ["leases revoked for this term", ({ lease }) => lease.isRevoked ? "yes" : "no"],
];

const PROGRESS_FIELDS: Fields<Progress> = [
  ["match", ({ match }) => match],
  ["next", ({ next }) => next],
  ["commit index sent", ({ sentCommit }) => sentCommit],
  ["replication mode", ({ state }) => MODE_LABELS[state]],
  ["paused", (progress) => "paused" in progress && progress.paused ? "yes" : "no"],
  ["recently active", ({ recentActive }) => recentActive ? "yes" : "no"],
];

const MODE_LABELS: Readonly<Record<Progress["state"], string>> = {
  probe: "one message at a time",
  replicate: "without waiting",
  snapshot: "after a snapshot",
};

/** One line per changed field. Role-specific fields are compared only if the role is unchanged. */
export function describeChanges(before: Node, after: Node): readonly string[] {
  const lines = before.log === after.log ? [] : [describeLogChange(before.log, after.log)];
  lines.push(...describeChangedFields(NODE_FIELDS, before, after));
  if (before.role === "leader" && after.role === "leader") {
    lines.push(...describeChangedFields(LEADER_FIELDS, before.own, after.own));
    after.own.progress.forEach((progress, i) => {
      const id = after.configuration.members[i];
      const was = before.own.progress[before.configuration.members.indexOf(id)];
      if (was !== undefined) {
        lines.push(...describeChangedFields(PROGRESS_FIELDS, was, progress).map((line) => `node ${id}, ${line}`));
      }
    });
  }
  const votes = votesOf(after).slice(before.role === after.role ? votesOf(before).length : 0);
  return [...lines, ...votes.map(({ from, granted }) => `node ${from} votes ${granted ? "for" : "against"} it`)];
}

/** The changes in step `number` that the log of any Raft can show. */
export function describeLoggedChanges(timeline: Timeline, number: number): readonly string[] {
  return describeChangedFields(LOGGED_FIELDS, timeline.before(number), timeline.after(number));
}

function describeChangedFields<Of>(fields: Fields<Of>, before: Of, after: Of): readonly string[] {
  return fields.flatMap(([name, value]) => {
    const was = value(before);
    const is = value(after);
    return was === is ? [] : [`${name}: ${was} → ${is}`];
  });
}

/** Describes appended, truncated and compacted entries. */
function describeLogChange(before: Log, after: Log): string {
  if (after.snapshot.index > before.last.index) return `log: replaced by the snapshot at ${position(after.snapshot)}`;
  let same = Math.min(before.last.index, after.last.index);
  const first = Math.max(before.first, after.first);
  while (same >= first && before.termAt(same) !== after.termAt(same)) same--;
  const parts: string[] = [];
  if (same < before.last.index) parts.push(`truncated ${same + 1} to ${before.last.index}`);
  if (same < after.last.index) parts.push(`appended ${positions(after.slice(same + 1, after.last.index))}`);
  if (after.first > before.first) parts.push(`compacted up to ${position(after.snapshot)}`);
  return `log: ${parts.join(", ")}`;
}

function votesOf(node: Node): Votes {
  return node.role === "candidate" || node.role === "preCandidate" ? node.own : [];
}

function orNone(value: O.Option<string | number>): string | number {
  return O.isSome(value) ? value.value : "none";
}
