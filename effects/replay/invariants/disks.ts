/**
 * What a node promises and believes, held against disks. These invariants need hosts whose disks can be looked at: those of
 * the model checker and of the random schedules.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Entry, type EntryId, type NodeId, sameId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Persist } from "../../../core/outbox.ts";
import { violated } from "../check.ts";
import type { DurableState } from "../../runtime/host/durable_state.ts";
import { ONE_VOTE } from "./elections.ts";
import { describeEntry, position } from "./entries.ts";
import { holds } from "./logs.ts";
import { NOTHING_GOES_BACK } from "./monotonic.ts";

/** The names of these invariants. */
export const DISK_INVARIANTS = {
  /** `start` accepts what a crash has left. */
  start: "A node starts from what it has made durable",
  /** What vouches for something durable leaves only when that is durable. */
  promises: "Promises are durable before they are made",
  /** What a node takes to be durable is. */
  stable: "What a node takes to be durable is durable",
  /** An election has a majority of durable votes. */
  elections: "An election has a majority of durable votes",
  /** A write leaves no gap in the log of the disk. */
  writes: "The writes add up to the node",
  /** A commit has a majority of durable logs. */
  commits: "A commit has a majority of durable logs",
} as const;

/** What `message` vouches for is on the disk of its sender: a granted vote, or the log up to the acknowledged index. */
export function demandDurablePromise(message: PeerMessage, { hardState, log }: DurableState): void {
  const { from, to, term } = message;
  if (message.type === "RequestVoteResponse" && message.granted) {
    if (hardState !== null && hardState.term > term) return; // it can vote in that term no more
    const vote = hardState !== null && hardState.term === term ? hardState.vote : O.none;
    if (O.isSome(vote) && vote.value === to) return;
    const what = O.isSome(vote) ? `has a vote for ${vote.value}` : "does not know";
    violated(DISK_INVARIANTS.promises, `${from} has voted for ${to} in term ${term}, and its disk ${what}`);
  }
  if (message.type !== "AppendResponse" || O.isSome(message.hint) || message.index <= log.snapshot.index) return;
  const { index } = message;
  if (log.last.index < index) {
    violated(
      DISK_INVARIANTS.promises,
      `${from} acknowledges ${index} and its disk holds the log up to ${position(log.last)}`,
    );
  }
  if (hardState === null || hardState.term < term) {
    violated(
      DISK_INVARIANTS.promises,
      `${from} acknowledges ${index} in term ${term}, and its disk does not know the term`,
    );
  }
}

/** What a node has come to take for durable is on its disk (its first reports may be of entries that were replaced since). */
export function demandDurableLog(before: Node, { id, log, stable }: Node, disk: DurableState): void {
  if (stable === before.stable && log === before.log) return;
  if (stable <= Math.max(disk.log.snapshot.index, log.snapshot.index) || stable > log.last.index) return;
  if (holds(disk.log, log.at(stable))) return;
  const has = disk.log.knows(stable) ? describeEntry(disk.log.at(stable)) : "nothing";
  violated(DISK_INVARIANTS.stable, `${id} takes ${describeEntry(log.at(stable))} to be durable, its disk has ${has}`);
}

/** A write leaves no gap in the log, and takes neither a term nor a vote back. */
export function demandSoundWrite(id: NodeId, { hardState: before, log }: DurableState, persist: Persist): void {
  const { hardState, entries, snapshot } = persist;
  const last = O.isSome(snapshot) ? snapshot.value.index : log.last.index;
  if (entries.length > 0 && entries[0].index > last + 1) {
    violated(DISK_INVARIANTS.writes, `${id} writes ${describeEntry(entries[0])}, and its log ends at ${last}`);
  }
  if (O.isNone(hardState) || before === null) return;
  const { term, vote } = hardState.value;
  if (term < before.term) violated(NOTHING_GOES_BACK, `${id} writes term ${term} over ${before.term}`);
  if (term > before.term || O.isNone(before.vote) || sameId(vote, before.vote)) return;
  const now = O.isSome(vote) ? `a vote for ${vote.value}` : "no vote";
  violated(ONE_VOTE, `in term ${term}, ${id} writes ${now} over its vote for ${before.vote.value}`);
}

/** Whoever is elected has the durable votes of a majority (§5.2), of both majorities of a joint configuration (§6). */
export function demandDurableVotes({ id, term, configuration }: Node, diskOf: DiskOf): void {
  const missing = withoutMajority(configuration, diskOf, ({ hardState }) =>
    // A node that is in a later term by now has had its say before.
    hardState !== null &&
    (hardState.term > term || (hardState.term === term && O.isSome(hardState.vote) && hardState.vote.value === id)));
  if (missing === null) return;
  violated(DISK_INVARIANTS.elections, `${id} leads term ${term} without the votes of a majority of ${missing}`);
}

/** What a node finds to be committed is on the disks of a majority (§5.3), of both of a joint configuration (§6). */
export function demandDurableCommit(
  id: NodeId,
  configuration: ConfigurationIds,
  entry: Entry | EntryId,
  diskOf: DiskOf,
): void {
  const missing = withoutMajority(configuration, diskOf, ({ log }) => holds(log, entry));
  if (missing === null) return;
  const what = `${id} commits ${describeEntry(entry)}`;
  violated(DISK_INVARIANTS.commits, `${what}, which is not on the disks of a majority of ${missing}`);
}

/** The disk of a node; undefined if there is no such node. */
export type DiskOf = (id: NodeId) => DurableState | undefined;

/** A part of the configuration of which no majority is as wanted, or null. */
function withoutMajority(
  { voters, votersOutgoing }: ConfigurationIds,
  diskOf: DiskOf,
  isWanted: (disk: DurableState) => boolean,
): string | null {
  for (const part of [voters, votersOutgoing]) {
    const good = part.filter((id) => {
      const disk = diskOf(id);
      return disk !== undefined && isWanted(disk);
    });
    if (part.length > 0 && good.length * 2 <= part.length) return `${part}, only of ${good}`;
  }
  return null;
}
