// Invariants that compare a node's messages and state with its disk. They need hosts with inspectable disks, as in the
// model checker and the property tests.
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Entry, type EntryId, type NodeId, sameId } from "../../../core/entry.ts";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Persist } from "../../../core/outbox.ts";
import { violated } from "./check.ts";
import type { DurableState } from "../../host/pure_host.ts";
import { ONE_VOTE } from "./elections.ts";
import { position, quoteEntry } from "../entries.ts";
import { holds } from "./logs.ts";
import { NOTHING_GOES_BACK } from "./monotonic.ts";

/** The names of these invariants. */
export const DISK_INVARIANTS = {
  /** `start` accepts the state on disk after a crash. */
  start: "A node starts from what it has made durable",
  /** Votes and acknowledgements are sent only after they are durable. */
  promises: "Promises are durable before they are made",
  /** The log up to `stable` is on disk. */
  stable: "What a node takes to be durable is durable",
  elections: "An election has a majority of durable votes",
  /** A write leaves no gap in the log of the disk. */
  writes: "The writes add up to the node",
  commits: "A commit has a majority of durable logs",
} as const;

/** Asserts that a granted vote or an acknowledged log prefix is on the sender's disk. */
export function assertDurablePromise(message: PeerMessage, disk: DurableState): void {
  if (message.type === "RequestVoteResponse" && message.granted) assertDurableVote(message, disk);
  if (message.type === "AppendResponse" && O.isNone(message.hint)) assertDurableAck(message, disk);
}

function assertDurableVote({ from, term, to }: PeerMessage, { hardState }: DurableState): void {
  if (hardState !== null && hardState.term > term) return; // it can no longer vote in that term
  const vote = hardState?.term === term ? hardState.vote : O.none;
  if (O.isSome(vote) && vote.value === to) return;
  const found = describeVote(vote);
  violated(DISK_INVARIANTS.promises, `node ${from} voted for node ${to} in term ${term}, but its disk has ${found}`);
}

function describeVote(vote: Node["vote"]): string {
  return O.isSome(vote) ? `a vote for node ${vote.value}` : "no vote";
}

function assertDurableAck({ from, index, term }: AppendResponse, { hardState, log }: DurableState): void {
  if (index <= log.snapshot.index) return;
  if (log.last.index < index) {
    violated(
      DISK_INVARIANTS.promises,
      `node ${from} acknowledged index ${index}, but its log on disk ends at ${position(log.last)}`,
    );
  }
  if (hardState === null || hardState.term < term) {
    violated(
      DISK_INVARIANTS.promises,
      `node ${from} acknowledged index ${index} in term ${term} before persisting that term`,
    );
  }
}

/** Asserts that the entry at `stable` is on disk. A stale `Persisted` for overwritten entries must not advance it. */
export function assertDurableLog(before: Node, { id, log, stable }: Node, disk: DurableState): void {
  if (stable === before.stable && log === before.log) return;
  if (stable <= Math.max(disk.log.snapshot.index, log.snapshot.index) || stable > log.last.index) return;
  if (holds(disk.log, log.at(stable))) return;
  const has = disk.log.knows(stable) ? quoteEntry(disk.log.at(stable)) : "nothing";
  violated(
    DISK_INVARIANTS.stable,
    `node ${id} considers entry ${quoteEntry(log.at(stable))} durable, but its disk has ${has}`,
  );
}

/** Asserts that a write leaves no gap in the log, lowers no term and changes no vote. */
export function assertValidWrite(id: NodeId, { hardState: before, log }: DurableState, persist: Persist): void {
  const { hardState, entries, snapshot } = persist;
  const last = O.isSome(snapshot) ? snapshot.value.index : log.last.index;
  if (entries.length > 0 && entries[0].index > last + 1) {
    violated(
      DISK_INVARIANTS.writes,
      `node ${id} wrote entry ${quoteEntry(entries[0])}, but its log ends at index ${last}`,
    );
  }
  if (O.isNone(hardState) || before === null) return;
  const { term, vote } = hardState.value;
  if (term < before.term) violated(NOTHING_GOES_BACK, `node ${id} overwrote term ${before.term} with term ${term}`);
  if (term > before.term || O.isNone(before.vote) || sameId(vote, before.vote)) return;
  const now = describeVote(vote);
  violated(ONE_VOTE, `in term ${term}, node ${id} overwrote its vote for node ${before.vote.value} with ${now}`);
}

/** Asserts that a committed entry is on the disks of a quorum (§5.3, §6). */
export function assertDurableCommit(
  id: NodeId,
  configuration: ConfigurationIds,
  entry: Entry | EntryId,
  diskOf: DiskLookup,
): void {
  const missing = describeMissingMajority(configuration, diskOf, ({ log }) => holds(log, entry));
  if (missing === null) return;
  const what = `node ${id} committed entry ${quoteEntry(entry)}`;
  violated(DISK_INVARIANTS.commits, `${what}, which is not on the disks of a majority of ${missing}`);
}

/** Returns a node's disk, or undefined for an unknown node. */
export type DiskLookup = (id: NodeId) => DurableState | undefined;

/** Describes the voter set in which no majority satisfies the predicate, or returns null. */
export function describeMissingMajority(
  { voters, votersOutgoing }: ConfigurationIds,
  diskOf: DiskLookup,
  predicate: (disk: DurableState) => boolean,
): string | null {
  for (const part of [voters, votersOutgoing]) {
    const good = part.filter((id) => {
      const disk = diskOf(id);
      return disk !== undefined && predicate(disk);
    });
    if (part.length > 0 && good.length * 2 <= part.length) return `nodes ${part} (only [${good}])`;
  }
  return null;
}
