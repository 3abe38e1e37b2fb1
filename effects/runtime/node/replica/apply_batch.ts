// Decodes committed entries into a batch of commands, filters out duplicates, and maps replies back to entries.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import { type Bytes, type Entry, type EntryId, NO_BYTES } from "../../../../core/entry.ts";
import { DiskError } from "../../../base/disk/disk.ts";
import { isSqliteIoError, spaceLimitOf } from "../../../base/input/no_space.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { decodeEnvelope } from "../../session/envelope.ts";
import type { Verdict } from "../../session/sessions.ts";
import type { CachedReply } from "../../session/stored_session.ts";
import { isStamped, readStamp } from "../../session/stamp.ts";
import type { SystemRecord } from "../../../machine/system_record.ts";
import { StorageFailure } from "../../storage/storage.ts";
import { CommandThrew } from "../../../machine/command_threw.ts";
import { MachineMisuse } from "../../../machine/machine_misuse.ts";
import { type Batch, type Codec, StateCorruption } from "../../../machine/state_machine.ts";
import type { HashedRows } from "../../../machine/managed.ts";
import { supports } from "../state/cluster_versions.ts";
import { ABANDONED_HASH } from "../state/runaway_record.ts";
import type { SystemState } from "../state/system_state.ts";

/** How to determine an entry's outcome once the batch has been applied. */
type Plan =
  /** The entry is the next of the batch's commands, and gets the next reply. */
  | { readonly type: "Reply" }
  /** The entry is a retry, and gets the cached reply. The first attempt may be in this same batch. */
  | { readonly type: "Repeat"; readonly kept: CachedReply }
  /** The outcome does not depend on the state machine. */
  | { readonly type: "Settled"; readonly outcome: EntryOutcome<never> };

const REPLY: Plan = { type: "Reply" };
const NOTHING: Plan = { type: "Settled", outcome: { type: "Nothing" } };

export class ApplyBatch<Command, Reply> implements Batch<Command, Reply> {
  readonly #codec: { readonly command: Codec<Command>; readonly reply: Codec<Reply> };
  readonly #system: SystemState;
  readonly #skip: readonly number[];
  readonly #rows: HashedRows | undefined;
  readonly #entries: Entry[] = [];
  /** One for each entry. */
  readonly #plans: Plan[] = [];
  /** The places in the session table that wait for the reply to the command at `position`. */
  readonly #kept: { readonly kept: CachedReply; readonly position: number }[] = [];
  readonly #commands: Command[] = [];
  readonly #indexes: number[] = [];
  readonly #unchanged: number[] = [];
  #bytes = 0;
  #time = 0;
  #replies: readonly Reply[] | null = null;

  /** Entries whose index is in `skip` are treated as empty. With `rows`, the commands are added to the running hash. */
  constructor(
    codec: { readonly command: Codec<Command>; readonly reply: Codec<Reply> },
    system: SystemState,
    skip: readonly number[] = [],
    rows?: HashedRows,
  ) {
    this.#rows = supports(system.cluster.version, "confirmedResults") ? rows : undefined;
    this.#codec = codec;
    this.#system = system;
    this.#skip = skip;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** The total size of the entries' data. */
  get bytes(): number {
    return this.#bytes;
  }

  get commands(): readonly Command[] {
    return this.#commands;
  }

  get indexes(): readonly number[] {
    return this.#indexes;
  }

  /** The reply to the command at `position`, once the batch is settled. */
  replyAt(position: number): Reply | undefined {
    return this.#replies?.[position];
  }

  /** The indexes of non-empty entries that do not reach the state machine: duplicates, rejected or skipped entries. */
  get unchanged(): readonly number[] {
    return this.#unchanged;
  }

  /** The index of the first entry. */
  get first(): number {
    return this.#entries[0].index;
  }

  /** The index of the last entry. */
  get index(): number {
    return this.#entries[this.#entries.length - 1].index;
  }

  /** The log time, which is the same for all entries of a batch. */
  get time(): number {
    return this.#time;
  }

  get stamped(): boolean {
    return isStamped(this.#entries[0].data);
  }

  /** A timestamped entry must start a new batch, so that a command sees the same time however a node batches. */
  takes({ data }: Entry): boolean {
    return this.#entries.length === 0 || !isStamped(data);
  }

  /** Adds the next entry, which must not be a configuration change. */
  add(entry: Entry): void {
    const isFirst = this.#entries.length === 0;
    this.#entries.push(entry);
    this.#bytes += entry.data.length;
    const data = isFirst && isStamped(entry.data) ? this.#advanceTime(entry) : entry.data;
    if (isFirst) this.#time = this.#system.time.now;
    const plan = data.length === 0 || this.#skip.includes(entry.index) ? NOTHING : this.#plan(entry, data);
    this.#plans.push(plan);
    if (plan.type !== "Reply" && data.length > 0) this.#unchanged.push(entry.index);
  }

  /** Makes the machine fail the command of the last entry, if it has one, without running it. */
  abandonLast(): void {
    if (this.#indexes.at(-1) === this.index) this.#system.runaways.add(this.index);
  }

  /** An arrow function, so that state machines can destructure it from the batch. */
  readonly records = (replies: readonly Reply[]): readonly SystemRecord[] => {
    this.#record(replies);
    return this.#system.changes();
  };

  /** Validates the state machine's replies and caches them in their sessions. */
  settle(replies: readonly Reply[]): void {
    const count = replies?.length ?? 0; // Untyped code may return nothing.
    if (count !== this.#commands.length) {
      throw new Error(
        `The state machine gave ${count} replies to ${this.#commands.length} commands: \`apply\` returns one for each.`,
      );
    }
    this.#record(replies);
    this.#system.forgetChanges();
  }

  /**
   * Adds the batch's log position and advice to an error from `apply`. Errors of the log and corruption pass through.
   * `remedy` is what to try before skipping the entry, without a final period.
   */
  failure(thrown: unknown, remedy?: string): unknown {
    const error = thrown instanceof CommandThrew ? thrown.cause : thrown;
    if (error instanceof StorageFailure || error instanceof StateCorruption) return error;
    const named = thrown instanceof CommandThrew ? this.#entries[thrown.index - this.first] : undefined;
    const first = named ?? this.#entries[0];
    const last = named ?? this.#entries[this.#entries.length - 1];
    const why = reasonOf(error).replace(/\.$/, "");
    if (error instanceof MachineMisuse) {
      return new Error(`Cannot apply the committed entry ${nameOf(last)}: ${why}.`, { cause: error });
    }
    if (isFaultOfStore(error)) {
      return new Error(
        `Cannot apply the committed entries from ${first.index} on: ${why}. ` +
          "The disk or the store has failed, not an entry. Remove the cause and restart this node.",
      );
    }
    if (first === last) {
      return unappliableEntryError(first, `Cannot apply the committed entry ${nameOf(first)}: ${why}`, remedy);
    }
    return new Error(
      `Cannot apply one of the committed entries ${first.index} to ${last.index}: ${why}. ` +
        (remedy === undefined ? "" : `${remedy}. `) +
        "If that stops every node, start one with `skipEntries: []`: it names the entry.",
    );
  }

  /** Visits the outcome of each entry. */
  outcomes(visit: (id: EntryId, outcome: EntryOutcome<Reply>) => void): void {
    const replies = this.#replies ?? [];
    let position = 0;
    for (let i = 0; i < this.#entries.length; i++) {
      const plan = this.#plans[i];
      if (plan.type === "Reply") visit(this.#entries[i], { type: "Replied", reply: replies[position++] });
      else visit(this.#entries[i], plan.type === "Repeat" ? this.#repeated(plan.kept) : plan.outcome);
    }
  }

  /** Visits each applied command with its reply. */
  replies(visit: (index: number, command: Command, reply: Reply) => void): void {
    const replies = this.#replies ?? [];
    for (let i = 0; i < this.#commands.length; i++) visit(this.#indexes[i], this.#commands[i], replies[i]);
  }

  /** Advances log time to the entry's timestamp and returns the entry's remaining data. */
  #advanceTime(entry: Entry): Bytes {
    const stamped = readStamp(entry.data);
    if (E.isLeft(stamped)) throw unreadableEntryError(entry, stamped.left);
    const { data, stamp } = stamped.right;
    this.#system.time.advance(stamp);
    this.#system.sessions.expire(entry.index);
    return data;
  }

  #plan(entry: Entry, data: Bytes): Plan {
    const envelope = decodeEnvelope(data);
    if (E.isLeft(envelope)) throw unreadableEntryError(entry, envelope.left);
    return this.#planFor(entry, this.#system.sessions.judge(envelope.right, entry.index));
  }

  #planFor(entry: Entry, verdict: Verdict): Plan {
    switch (verdict.type) {
      case "Apply": {
        const decoded = this.#codec.command.decode(verdict.command);
        if (E.isLeft(decoded)) throw unreadableEntryError(entry, decoded.left, STRICTER_CODEC);
        const position = this.#commands.push(decoded.right) - 1;
        this.#indexes.push(entry.index);
        if (verdict.kept !== null) this.#kept.push({ kept: verdict.kept, position });
        return REPLY;
      }
      case "Repeat":
        return verdict;
      case "Opened":
      case "Closed":
      case "Erasing":
      case "SessionExpired":
      case "TooManyKeys":
      case "KeyReused":
      case "AlreadyAcknowledged":
        return { type: "Settled", outcome: verdict };
    }
  }

  /** Adds the outcomes to the system state: the hash of the rows, and the replies that sessions cache. Runs only once. */
  #record(replies: readonly Reply[]): void {
    if (this.#replies !== null) return;
    this.#replies = replies;
    const hashes = this.#rows?.takeHashes(this.#indexes);
    const { results, runaways } = this.#system;
    if (hashes !== undefined) {
      this.#indexes.forEach((index, at) => results.add(index, runaways.has(index) ? ABANDONED_HASH : hashes[at]));
    }
    for (const { kept, position } of this.#kept) kept.reply = this.#encoded(replies[position]);
  }

  /** A reply that cannot be encoded is cached as empty on every node, since its command is already applied. */
  #encoded(reply: Reply): Bytes {
    try {
      const bytes = this.#codec.reply.encode(reply);
      return isInstance(bytes, Uint8Array) ? bytes : NO_BYTES;
    } catch {
      return NO_BYTES;
    }
  }

  #decoded(reply: Bytes): Either<string, Reply> {
    try {
      return this.#codec.reply.decode(reply);
    } catch (error) {
      return E.left(reasonOf(error));
    }
  }

  #repeated(kept: CachedReply): EntryOutcome<Reply> {
    const reply = this.#decoded(kept.reply);
    return E.isLeft(reply) ? { type: "ReplyUnreadable", message: reply.left } : { type: "Replied", reply: reply.right };
  }
}

const DISK_FAULT_CODES: readonly unknown[] = ["EIO", "EROFS", "ESTALE", "EMFILE", "ENFILE"];

/** Whether the entries would apply on a sound disk. Skipping one would then lose an acknowledged write for nothing. */
function isFaultOfStore(error: unknown): boolean {
  if (!isInstance(error, Error)) return false;
  // `StoreFailure` belongs to RaftKV, which this layer cannot import.
  return error.name === "StoreFailure" || error instanceof DiskError || isSqliteIoError(error) ||
    spaceLimitOf(error) !== null || ("code" in error && DISK_FAULT_CODES.includes(error.code));
}

/** An unreadable committed entry stops the node, because skipping it would make the replicas diverge. */
const STRICTER_CODEC = "If a release has changed the `commandCodec` or its schema, start the previous release";

function unreadableEntryError(entry: EntryId, why: string, remedy?: string): Error {
  return unappliableEntryError(entry, `Cannot read the committed entry ${nameOf(entry)}: ${why}`, remedy);
}

function unappliableEntryError({ index }: EntryId, what: string, remedy?: string): Error {
  const condition = remedy === undefined ? "If that stops every node," : `${remedy}. If no fix is possible,`;
  return new Error(
    `${what}. ${condition} start all of them with \`skipEntries: [${index}]\`, or run \`recover --skip-entry ${index}\` on each.`,
  );
}

function nameOf({ index, term }: EntryId): string {
  return `${index} (term ${term})`;
}

export type EntryOutcome<Reply> =
  /** The state machine's reply, or the cached reply if the command is a duplicate. */
  | { readonly type: "Replied"; readonly reply: Reply }
  /** A duplicate command whose cached reply could not be encoded or decoded. */
  | { readonly type: "ReplyUnreadable"; readonly message: string }
  | { readonly type: "Opened"; readonly session: number }
  | { readonly type: "Closed" }
  | { readonly type: "Erasing"; readonly index: number }
  | { readonly type: "SessionExpired" }
  | { readonly type: "TooManyKeys" }
  | { readonly type: "KeyReused" }
  | { readonly type: "AlreadyAcknowledged" }
  /** The configuration after a membership change. `changed` is false if the change was rejected. */
  | { readonly type: "Reconfigured"; readonly configuration: ConfigurationIds; readonly changed: boolean }
  /** An entry without data. */
  | { readonly type: "Nothing" };
