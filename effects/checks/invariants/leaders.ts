// Leader invariants: append-only logs (§5.3), Leader Completeness (§5.4) and the commit rule (§5.4.2).
import { isConfChange } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { changesIn } from "../unapplied_changes.ts";
import { type Check, violated } from "./check.ts";
import { type Commits, CommittedEntries } from "./committed.ts";
import { isSameEntry, position, quoteEntry } from "../entries.ts";
import { holds } from "./logs.ts";

/** A leader neither overwrites nor deletes entries of its log; it only appends (§5.3). */
export function leaderAppendOnly(): Check {
  const name = "Leader Append-Only";
  return {
    name,
    stepped({ host, before, after }) {
      if (before.log === after.log || before.role !== "leader" || after.role !== "leader") return;
      const { log } = before;
      if (after.log.last.index < log.last.index) {
        violated(name, `leader ${host.id} truncated its log after ${position(after.log.last)}`);
      }
      for (const entry of after.log.entriesSince(before.log)) {
        if (entry.index > log.last.index) break;
        if (entry.index < log.first || isSameEntry(log.at(entry.index), entry)) continue;
        violated(name, `leader ${host.id} has replaced its entry ${quoteEntry(log.at(entry.index))}`);
      }
    },
  };
}

/** The name of {@linkcode leaderCompleteness}. */
export const LEADER_COMPLETENESS = "Leader Completeness";

/** A committed entry is in the log of the leaders of all later terms (§5.4). */
export function leaderCompleteness(committed: CommittedEntries = new CommittedEntries()): Check {
  return {
    name: LEADER_COMPLETENESS,
    started: (_host, node) => committed.learnStart(node),
    stepped(step, { hosts }) {
      const { before, after } = step;
      // Check a new leader against earlier commits, and a new commit against the leaders of later terms.
      if (after.role === "leader" && before.role !== "leader") assertHasCommittedEntries(after, committed, 0);
      if (after.commit === before.commit) return;
      committed.learn(step);
      for (let i = 0; i < hosts.length; i++) {
        const { node } = hosts[i];
        if (node !== null && node.role === "leader" && node.term > after.term) {
          assertHasCommittedEntries(node, committed, before.commit);
        }
      }
    },
  };
}

/** Asserts that a leader has every entry after index `from` that was committed in an earlier term. */
export function assertHasCommittedEntries(
  { log, term }: Pick<Node, "log" | "term">,
  committed: Commits,
  from: number,
): void {
  for (let index = Math.max(from, log.snapshot.index) + 1; index <= committed.highest; index++) {
    const known = committed.at(index);
    if (known === undefined || known.term >= term || holds(log, known.entry)) continue;
    const entry = `${quoteEntry(known.entry)}, committed in term ${known.term}`;
    violated(LEADER_COMPLETENESS, `the leader of term ${term} does not have the entry ${entry}`);
  }
}

/** "Only log entries from the leader's current term are committed by counting replicas" (§5.4.2). */
export function leadersCountTheirOwnTerm(): Check {
  const name = "A leader counts only entries of its own term";
  return {
    name,
    stepped({ before, after }) {
      if (after.commit === before.commit || after.role !== "leader") return;
      const { id, term, commit, log } = after;
      const entryTerm = log.termAt(commit);
      if (entryTerm !== term) {
        violated(
          name,
          `node ${id}, the leader of term ${term}, committed entry ${commit}/${entryTerm} by counting replicas`,
        );
      }
    },
  };
}

/** A leader has at most one configuration change in its log that it has not applied (§6). */
export function oneChangeAtATime(): Check {
  const name = "One configuration change at a time";
  return {
    name,
    stepped({ before, after }) {
      if (after.log === before.log || after.role !== "leader") return;
      // Only an election or a newly appended change can increase the count.
      if (before.role === "leader" && !after.log.entriesSince(before.log).some(isConfChange)) return;
      const { applied, id, log } = after;
      const firstUnapplied = Math.max(applied, log.snapshot.index) + 1;
      const pending = changesIn(log, firstUnapplied, log.lastIndex).map((change) => quoteEntry(change));
      if (pending.length > 1) violated(name, `leader ${id} has several unapplied changes: ${pending.join(" and ")}`);
    },
  };
}

/** A leader never lowers the match index of a member, although responses may overtake each other (§5.3). */
export function matchesOnlyGrow(): Check {
  const name = "What a leader knows of a follower never goes back";
  return {
    name,
    stepped({ host, before, after }) {
      if (before.role !== "leader" || after.role !== "leader" || before.own.progress === after.own.progress) return;
      // Progress is indexed by position in the configuration, and each term starts it anew.
      if (before.term !== after.term || before.configuration !== after.configuration) return;
      after.own.progress.forEach(({ match }, i) => {
        const known = before.own.progress[i].match;
        if (match >= known) return;
        const member = after.configuration.members[i];
        violated(name, `leader ${host.id} lowered the match index of node ${member} from ${known} to ${match}`);
      });
    },
  };
}
