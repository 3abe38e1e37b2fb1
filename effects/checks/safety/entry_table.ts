// An immutable table of what the safety checker knows about each entry of one term, by index.
//
// A long log has millions of entries, and an object for each would take too much memory. So updates go into a small
// map, and after every 256 of them that map is packed into blocks of parallel arrays, which take a sixth of the memory.
// Packing copies the blocks that it changes, so earlier versions of the table stay valid.
import type { NodeId } from "../../../core/entry.ts";
import { descending, EMPTY_MAP, insert, type IntMap, lookup } from "./int_map.ts";

/** @ignore */
export interface EntryFacts extends EntryOrigin {
  readonly line: number;
  /** Null if the payload was not logged. */
  readonly digest: number | null;
}

/**
 * The facts that most entries share with their neighbors.
 *
 * @ignore
 */
export interface EntryOrigin {
  /** The term of the entry before it, or null if that is unknown. */
  readonly previousTerm: number | null;
  /** The nodes that an append with this entry has reached. */
  readonly receivers: readonly NodeId[];
}

/**
 * The facts of consecutive indexes. The arrays are sparse.
 *
 * @ignore
 */
export interface EntryBlock {
  readonly lines: number[];
  readonly digests: (number | null)[];
  readonly origins: (EntryOrigin | undefined)[];
}

/** @ignore */
export interface EntryTable {
  /** These take precedence over the blocks. */
  readonly latest: IntMap<EntryFacts>;
  /** The number of updates since the table was last packed. */
  readonly updates: number;
  /** By index, divided by the size of a block. No block is written once it is part of a table. */
  readonly blocks: IntMap<EntryBlock>;
}

const BLOCK_SIZE = 64;
const MAX_UPDATES = 256;

export const NO_ENTRY_FACTS: EntryTable = { latest: EMPTY_MAP, updates: 0, blocks: EMPTY_MAP };

export function entryFacts({ blocks, latest }: EntryTable, index: number): EntryFacts | undefined {
  const recent = lookup(latest, index);
  if (recent !== undefined) return recent;
  const block = lookup(blocks, Math.floor(index / BLOCK_SIZE));
  const slot = index % BLOCK_SIZE;
  const origin = block?.origins[slot];
  if (block === undefined || origin === undefined) return undefined;
  const { previousTerm, receivers } = origin;
  return { line: block.lines[slot], digest: block.digests[slot], previousTerm, receivers };
}

export function withEntryFacts(
  { blocks, latest, updates }: EntryTable,
  index: number,
  facts: EntryFacts,
): EntryTable {
  const table = { latest: insert(latest, index, facts), updates: updates + 1, blocks };
  return table.updates < MAX_UPDATES ? table : packed(table);
}

function packed({ blocks, latest }: EntryTable): EntryTable {
  let blockNumber = -1;
  let block = copyOf(undefined);
  for (const [index, facts] of descending(latest)) {
    if (Math.floor(index / BLOCK_SIZE) !== blockNumber) {
      blockNumber = Math.floor(index / BLOCK_SIZE);
      block = copyOf(lookup(blocks, blockNumber));
      blocks = insert(blocks, blockNumber, block);
    }
    const { digest, line, previousTerm, receivers } = facts;
    const slot = index % BLOCK_SIZE;
    block.lines[slot] = line;
    block.digests[slot] = digest;
    // Neighbors share one object for an equal origin.
    block.origins[slot] = block.origins.findLast((one) => one !== undefined && isSameOrigin(one, facts)) ??
      { previousTerm, receivers };
  }
  return { latest: EMPTY_MAP, updates: 0, blocks };
}

function copyOf(block: EntryBlock | undefined): EntryBlock {
  return block === undefined
    ? { lines: new Array(BLOCK_SIZE), digests: new Array(BLOCK_SIZE), origins: new Array(BLOCK_SIZE) }
    : { lines: block.lines.slice(), digests: block.digests.slice(), origins: block.origins.slice() };
}

function isSameOrigin(a: EntryOrigin, b: EntryOrigin): boolean {
  return a.previousTerm === b.previousTerm && a.receivers.length === b.receivers.length &&
    a.receivers.every((node) => b.receivers.includes(node));
}
