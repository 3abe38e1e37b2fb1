// Finds the processes that have exchanged messages, which is the evidence on which `find_clusters.ts` joins them.
//
// The outline of each process has a sample of the messages that it received, each with the processes whose reducers
// have sent such a message. Separate runs begin with equal messages, so a sample counts only if all its possible
// senders are in one "part": a set of processes that their files already tie together.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import type { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { Life, Outline } from "./outline.ts";
import { type Cluster, livesByNode } from "./lives.ts";

/** A process, and one that has sent messages which it received. */
export type Tie = readonly [receiver: Outline, sender: Outline];

/** For each sampled message, the parts that have sent it. */
type Origins = ReadonlyMap<Outline["received"][number], ReadonlySet<Cluster>>;

/** The ties with the most messages come first. A mutual one has another in the opposite direction between its parts. */
export function tiesOf(
  outlines: readonly Outline[],
  parts: DisjointSets<Outline>,
): { readonly mutual: readonly Tie[]; readonly oneWay: readonly Tie[] } {
  const samples = [...new Set(outlines.flatMap(({ received }) => received))];
  const origins: Origins = new Map(
    samples.map((sample) => [sample, new Set([...sample.senders].map((sender) => parts.of(sender)))]),
  );
  const lives = livesByNode(outlines);
  const ties = outlines
    .flatMap((receiver) => countSenders(receiver, origins))
    .filter(({ receiver, sender }) => !contradicts(sender, receiver, lives))
    .sort((a, b) => b.count - a.count)
    .map(({ receiver, sender }): Tie => [receiver, sender]);

  const sendersByPart = new Map<Cluster, ReadonlySet<Cluster>>();
  const isMutual = ([receiver, sender]: Tie): boolean => {
    const part = parts.of(sender);
    return entryOf(sendersByPart, part, () => partsThatSendTo(part, origins)).has(parts.of(receiver));
  };
  return { mutual: ties.filter(isMutual), oneWay: ties.filter((tie) => !isMutual(tie)) };
}

/** For each sender, the number of the receiver's samples that only its part can have sent. */
function countSenders(receiver: Outline, origins: Origins): { receiver: Outline; sender: Outline; count: number }[] {
  const certain = [...new Set(receiver.received)].filter((sample) => origins.get(sample)?.size === 1);
  const bySender = groupBy(certain, ({ senders: [sender] }) => sender);
  return [...bySender].map(([sender, samples]) => ({ receiver, sender, count: samples.length }));
}

/**
 * Whether `outline` has received messages from a node whose only log is `other`, and that log has sent none of them. A
 * match in the opposite direction is then a coincidence.
 */
function contradicts(outline: Outline, other: Outline, lives: ReadonlyMap<NodeId, readonly Life[]>): boolean {
  const expected = outline.received.filter(({ from }) => other.lives.has(from) && lives.get(from)?.length === 1);
  return expected.length > 0 && expected.every(({ senders }) => senders.size === 0);
}

/** If two runs begin alike, both have sent the first messages. So two ambiguous messages count like a certain one. */
function partsThatSendTo(part: Cluster, origins: Origins): ReadonlySet<Cluster> {
  const seenOnce = new Set<Cluster>();
  const confirmed = new Set<Cluster>();
  for (const sample of new Set(part.flatMap(({ received }) => received))) {
    const possible = origins.get(sample) ?? new Set();
    for (const origin of possible) {
      if (possible.size === 1 || seenOnce.has(origin)) confirmed.add(origin);
      else seenOnce.add(origin);
    }
  }
  return confirmed;
}
