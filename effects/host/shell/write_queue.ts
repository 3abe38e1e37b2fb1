// The order of writes. The messages of a `Persist` leave only when it and all earlier ones are durable (rule 2). One
// write is in flight, and all that wait for it become the next one.
import type { Entry } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import { encodeWrite, type HostFields, type HostStorage, ownerWithRelease } from "../storage/storage.ts";
import type { Identities } from "./identities.ts";

const MAX_WAITING_BYTES = 64 * 2 ** 20;
/** The memory that a waiting write takes besides its entries. */
const BYTES_PER_WRITE = 1_000;

const HARD_STATE_ONLY: Persist = {
  type: "Persist",
  hardState: O.none,
  snapshot: O.none,
  entries: [],
  sync: true,
  then: [],
};

type StoredIdentities = Pick<Identities, "text" | "isOwnStored">;

/** The write had only the commit index and the host's own fields, so nothing that the host has promised is lost. */
export class OptionalWriteFailed extends Error {}

export class WriteQueue {
  readonly #storage: HostStorage;
  readonly #owner: string;
  readonly #identities: StoredIdentities;
  readonly #marks: () => string;
  #waiting: Persist[] = [];
  #waitingBytes = 0;
  #inFlight: Promise<unknown> | null = null;
  /** The write in flight. */
  #merged: Persist | null = null;
  /** Every write repeats the hard state, so that a storage has fewer cases. */
  #hardState: HardState;
  /** The hard state of the latest write. */
  #stored: HardState;
  /** The host's own fields in the latest write. */
  #storedFields: HostFields;
  #isClosing = false;
  /** The index of the last snapshot that is durable. */
  storedSnapshot: number;

  constructor(
    storage: HostStorage,
    owner: string,
    identities: StoredIdentities,
    marks: { readonly stored: string; readonly current: () => string },
    { commit, term, vote }: HardState,
    storedSnapshot: number,
  ) {
    this.#storage = storage;
    this.#owner = owner;
    this.#identities = identities;
    this.#marks = marks.current;
    this.#storedFields = { ...this.#fields, marks: marks.stored };
    this.#stored = { term, vote, commit };
    this.#hardState = this.#stored;
    this.storedSnapshot = storedSnapshot;
  }

  get isWriting(): boolean {
    return this.#inFlight !== null;
  }

  /** The writes that are not durable yet. */
  get pending(): readonly Persist[] {
    return this.#merged === null ? this.#waiting : [this.#merged, ...this.#waiting];
  }

  /** Whether the host must stop accepting input. A `Persist` is never dropped. */
  get isFull(): boolean {
    return this.#waitingBytes > MAX_WAITING_BYTES;
  }

  add(persist: Persist): void {
    this.#waiting.push(persist);
    this.#waitingBytes += persist.entries.reduce((sum, { size }) => sum + size, BYTES_PER_WRITE);
    if (O.isSome(persist.hardState)) this.#hardState = persist.hardState.value;
  }

  /** A new commit index or field of the host normally waits for the next write. This requests one, so that an idle node stores it. */
  storeChanges(): void {
    const { marks, storageIds } = this.#fields;
    const stored = this.#storedFields;
    const isStored = this.#stored.commit === this.#hardState.commit && storageIds === stored.storageIds &&
      marks === stored.marks;
    if (!isStored) this.add(HARD_STATE_ONLY);
  }

  /** Holds a message back until the hard state has been written. */
  sendAfterWrite(message: PeerMessage): void {
    this.add({ ...HARD_STATE_ONLY, sync: !this.isWriting, then: [message] });
  }

  /** Starts the next write, unless one is in flight. `deliver` gets the messages that have waited for it. */
  flush(deliver: (messages: Persist["then"]) => void, fail: (error: unknown) => void): void {
    if (this.isWriting || this.#waiting.length === 0) return;
    const merged = this.#takeWaiting();
    if (!merged.sync) return deliver(merged.then);
    this.#merged = merged;
    this.#inFlight = this.#write(merged);
    // A failed write stays in flight, so that no other write follows it.
    this.#inFlight.then(() => {
      this.#inFlight = null;
      this.#merged = null;
      deliver(merged.then);
    }, (error) => {
      if (this.#isClosing) return; // `close` awaits this write
      fail(error);
    });
  }

  /** Finishes the writes without delivering their messages, and closes the storage. Rejects if one of them fails. */
  async close(): Promise<void> {
    this.#isClosing = true;
    try {
      await this.#inFlight;
      this.storeChanges();
      const rest = this.#takeWaiting();
      if (rest.sync) await this.#write(rest);
    } finally {
      await this.#storage.close?.();
    }
  }

  get #fields(): HostFields {
    return {
      owner: ownerWithRelease(this.#owner),
      storageIds: this.#identities.text,
      keepsFields: true,
      marks: this.#marks(),
    };
  }

  #takeWaiting(): Persist {
    this.#waitingBytes = 0;
    return mergePersists(this.#hardState, this.#waiting.splice(0));
  }

  async #write(persist: Persist): Promise<void> {
    const { term, vote } = this.#stored;
    const isOptional = persist.entries.length === 0 && O.isNone(persist.snapshot) && term === this.#hardState.term &&
      O.isSome(vote) === O.isSome(this.#hardState.vote);
    this.#stored = this.#hardState;
    this.#storedFields = this.#fields;
    try {
      await this.#storage.write(encodeWrite(persist, this.#storedFields));
    } catch (cause) {
      throw new (isOptional ? OptionalWriteFailed : Error)(`A write to the storage failed: ${cause}`, { cause });
    }
    this.#identities.isOwnStored = true;
    if (O.isSome(persist.snapshot)) this.storedSnapshot = persist.snapshot.value.index;
  }
}

/** One write that folds to the same state as `persists`, after which the hard state is `hardState`. */
function mergePersists(hardState: HardState, persists: readonly Persist[]): Persist {
  let snapshot: Persist["snapshot"] = O.none;
  let entries: Entry[] = [];
  const then: Persist["then"][number][] = [];
  for (const persist of persists) {
    then.push(...persist.then);
    if (O.isSome(persist.snapshot)) {
      snapshot = persist.snapshot;
      entries = [];
    }
    for (const entry of persist.entries) {
      while (entries.length > 0 && entries[entries.length - 1].index >= entry.index) entries.pop();
      entries.push(entry);
    }
  }
  const sync = persists.some(({ sync }) => sync);
  return { type: "Persist", hardState: O.some(hardState), snapshot, entries, sync, then };
}
