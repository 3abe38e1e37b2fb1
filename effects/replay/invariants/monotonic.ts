/**
 * What a running node never takes back.
 *
 * @module
 */
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Check, type HostView, violated } from "../check.ts";
import { type Commits, CommittedEntries } from "./committed.ts";
import { agrees, describeEntry, position } from "./entries.ts";

/** The name of {@linkcode nothingGoesBack}. */
export const NOTHING_GOES_BACK = "Term, commit and applied never go back";

/** Term, commit index and applied index of a running node never go back (Figure 2: "increases monotonically"). */
export function nothingGoesBack(): Check {
  const name = NOTHING_GOES_BACK;
  return {
    name,
    stepped({ host, before, after }) {
      if (after.term < before.term) back(host, "term", before.term, after.term);
      if (after.commit < before.commit) back(host, "commit", before.commit, after.commit);
      if (after.applied < before.applied) back(host, "applied", before.applied, after.applied);
    },
  };

  function back({ id }: HostView, what: string, from: number, to: number): void {
    violated(name, `the ${what} of ${id} went from ${from} back to ${to}`);
  }
}

/** No node has applied more than is committed and durable. */
export function onlyDurableIsApplied(): Check {
  const name = "Only what is durable is applied";
  return {
    name,
    stepped({ before, after }) {
      const { id, applied, commit, stable } = after;
      if (after === before || (applied <= commit && applied <= stable)) return;
      violated(name, `${id} has applied ${applied}; ${commit} is committed, and ${stable} durable`);
    },
  };
}

/** The name of {@linkcode committedStays}. */
export const COMMITTED_STAYS = "What is committed stays";

/** What any node has known to be committed stays at its place in every log that claims to hold it (§5.3). */
export function committedStays(committed: CommittedEntries = new CommittedEntries()): Check {
  return {
    name: COMMITTED_STAYS,
    started(host, node) {
      committed.learnStart(node);
      judge(host, node.log, node.log.first, node.commit);
    },
    stepped(step) {
      const { host, before, after } = step;
      const { log, commit } = after;
      if (commit !== before.commit) {
        committed.learn(step);
        judge(host, log, Math.max(before.commit + 1, log.first), commit);
      }
      if (log === before.log) return;
      if (log.last.index < commit) lacks(host, log.last.index + 1, "nothing", committed);
      for (const entry of log.written) if (entry.index <= commit) demandCommitted(host, entry, committed);
      if (log.snapshot !== before.log.snapshot) judgeSnapshot(host, log);
    },
  };

  function judge(host: HostView, log: Log, from: number, to: number): void {
    for (let index = from; index <= to; index++) {
      if (index > log.last.index) lacks(host, index, "nothing", committed);
      demandCommitted(host, log.at(index), committed);
    }
  }

  function judgeSnapshot(host: HostView, { snapshot }: Log): void {
    const known = committed.at(snapshot.index);
    if (known !== undefined && known.entry.term !== snapshot.term) {
      lacks(host, snapshot.index, `a snapshot of ${position(snapshot)}`, committed);
    }
  }
}

/** The node has, or commits, what is `committed` at this index, and nothing else. */
export function demandCommitted(node: Pick<HostView, "id">, entry: Entry | EntryId, committed: Commits): void {
  const known = committed.at(entry.index);
  if (known === undefined || !agrees(entry, known.entry)) lacks(node, entry.index, describeEntry(entry), committed);
}

function lacks({ id }: Pick<HostView, "id">, index: number, has: string, committed: Commits): never {
  const known = committed.at(index);
  const entry = known === undefined ? "unknown" : describeEntry(known.entry);
  return violated(COMMITTED_STAYS, `at ${index}, ${id} has ${has}; committed is ${entry}`);
}
