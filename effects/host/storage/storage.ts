// What `startHost` requires of a storage, and how a node is recovered from one (rule 10 of the contract for hosts).
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { EntryType, NodeId } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import type { Durable } from "../../../core/start.ts";
import { describeErrors } from "../../json/errors.ts";
import { isObject } from "../../json/struct.ts";
import { Persist } from "../codecs.ts";
import { foldPersists } from "../fold_persists.ts";

/** One atomic write, as plain JSON. Only these three fields need to be stored. `Persist.decode` accepts it too. */
export interface HostWrite {
  /** Replaces the stored hard state. */
  readonly hardState: {
    readonly term: number;
    readonly vote: NodeId | null;
    readonly commit: number;
    /** Names the node and its first voters. If `read` returns it, a start with another id or other voters is refused. */
    readonly owner: string;
    /**
     * The random ids of this storage and of those of the other members. If `read` returns them, the hosts ignore a member that
     * has lost its storage, and a node of another cluster. A host always sets this field.
     */
    readonly storageIds?: string;
    /** Only releases up to 0.17.0 write it. */
    readonly keepsValues?: boolean;
    /** Always true. A host of 0.17.0 that returns to this storage may then write the named fields of arrays at once. */
    readonly keepsFields?: boolean;
    /** The latest hashes of the state. If `read` returns them, a start that computes another state is refused. */
    readonly marks?: string;
  };
  /** Unless it is null, this write replaces everything that is stored, including all entries. */
  readonly snapshot: null | {
    readonly index: number;
    readonly term: number;
    readonly configuration: ConfigurationIds;
    readonly data: string | { readonly base64: string };
  };
  /** Consecutive entries. If there are any, they replace all stored entries from their first index on. */
  readonly entries: readonly {
    readonly index: number;
    readonly term: number;
    readonly type: EntryType;
    readonly data: string | { readonly base64: string };
  }[];
}

/** The fields of a hard state that only `startHost` uses. A storage may have dropped or changed them. */
export type HostFields = Partial<Omit<HostWrite["hardState"], "term" | "vote" | "commit">>;

/** Where one node keeps its votes, its log and its snapshot. Test yours with `checkStorage`. */
export interface HostStorage {
  /**
   * Returns the stored writes, oldest first, or one write that sums them up. A new storage returns none. It is called
   * once at each start, before any write.
   */
  read(): readonly unknown[] | Promise<readonly unknown[]>;
  /** Stores a write atomically, and returns or resolves once it is durable. Calls never overlap. */
  write(write: HostWrite): void | Promise<unknown>;
  /** Called after the last write, when the host stops or fails to start. */
  close?(): unknown;
}

/**
 * A storage in memory, for tests. To restart a node, close its host and pass the same storage to `startHost` again. A
 * node whose process has ended has lost its votes, and must not return under its old id.
 *
 * @category Testing
 */
export function memoryHostStorage(): HostStorage {
  let writes: HostWrite[] = [];
  return {
    read: () => [...writes],
    write(write) {
      if (write.snapshot !== null) writes = [];
      writes.push(write);
    },
  };
}

/** The JSON of a `Persist` that has a hard state. Its messages are not part of the stored state. */
export function encodeWrite(persist: Persist, fields: HostFields): HostWrite {
  const write = Persist.encode({ ...persist, then: [] }) as HostWrite;
  Object.assign(write.hardState, fields);
  return write;
}

/** This text is stored and compared, so it must never change. */
export function ownerOf(id: NodeId, voters: readonly NodeId[]): string {
  return `id ${id}, voters ${voters.toSorted((a, b) => a - b).join()}`;
}

/**
 * The `owner` as it is stored. Releases before 0.17.0 could misread the storage. They compare the whole text before they write
 * anything, so they refuse it, and their error quotes the reason.
 */
export function ownerWithRelease(owner: string): string {
  return `${owner}, needs 0.17.0`;
}

/** Throws if another node has made the last write. Other first voters would form a second cluster with the same terms. */
export function checkOwner(owner: string, stored: unknown): void {
  const hardState = lastHardState(stored);
  const found = hardState.owner ?? owner;
  // In term 0, the node has stored only the id of its storage, so a mistyped option can still be corrected.
  if (found === owner || found === ownerWithRelease(owner) || hardState.term === 0) return;
  const writer = String(found).replace(ownerWithRelease(""), "");
  throw new Error(
    `The storage was written with ${JSON.stringify(writer)}, but the options have "${owner}". ` +
      "Pass the same id and first voters at every start, and change the members with changeMembers.",
  );
}

export function lastHardState(stored: unknown): Partial<HostWrite["hardState"]> {
  return (Array.isArray(stored) ? stored.at(-1)?.hardState : null) ?? {};
}

/** Folds the result of `read` into the state from which a node starts, or says why that is impossible. */
export function recover(voters: readonly NodeId[], stored: unknown): E.Either<string, Durable> {
  if (!Array.isArray(stored)) return E.left(`read() must return an array of writes, got ${typeof stored}.`);
  const persists: Persist[] = [];
  for (const json of stored) {
    const write = `Write ${persists.length + 1}`;
    if (!isObject(json)) return E.left(`${write} must be an object of parsed JSON, got ${typeof json}.`);
    const persist = Persist.decode({ ...json, type: "Persist", sync: true, then: [] });
    if (E.isLeft(persist)) return E.left(`${write} cannot be decoded: ${describeErrors(persist.left)}.`);
    persists.push(persist.right);
  }
  const durable = foldPersists(voters, persists);
  return E.isLeft(durable) ? E.left(durable.left.message) : durable;
}
