// Collects the effects of several steps into a batch shaped like etcd's `Ready`.
import { assertEquals, equal } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type {
  Effect,
  Entry,
  HardState,
  Message,
  NodeId,
  PeerMessage,
  RoleName,
  Snapshot,
} from "../../../../core/mod.ts";
import type { Member } from "./member.ts";

/** Volatile state. */
export interface SoftState {
  readonly lead: Option<NodeId>;
  readonly role: RoleName;
}

/** The work accumulated since the last `advance`. */
export interface Ready {
  /** None if unchanged. */
  readonly softState: Option<SoftState>;
  /** None if unchanged. */
  readonly hardState: Option<HardState>;
  readonly entries: readonly Entry[];
  readonly snapshot: Option<Snapshot>;
  readonly committedEntries: readonly Entry[];
  readonly messages: readonly PeerMessage[];
}

/** A member whose effects are fetched in batches. */
export class RawNode {
  /** The member persists writes immediately; a batch only reports them. */
  readonly member: Member;
  #softState: SoftState;
  #hardState: HardState;
  #effects: Effect[];
  #seen = 0;

  /** `member` must be newly started. */
  constructor(member: Member) {
    const { lead, role, term, vote, commit } = member.node;
    this.member = member;
    this.#softState = { lead, role };
    this.#hardState = { term, vote, commit };
    this.#effects = [...member.started];
  }

  step(message: Message): void {
    this.#effects.push(...this.member.step(message));
  }

  /** The batch so far. */
  ready(): Ready {
    this.#seen = this.#effects.length;
    const ready = this.#effects.reduce(withEffect, NOTHING);
    return {
      ...ready,
      softState: news(ready.softState, this.#softState),
      hardState: news(ready.hardState, this.#hardState),
    };
  }

  /** Whether the batch has anything in it. */
  get hasReady(): boolean {
    const { softState, hardState, entries, snapshot, committedEntries, messages } = this.ready();
    return O.isSome(softState) || O.isSome(hardState) || O.isSome(snapshot) ||
      entries.length + committedEntries.length + messages.length > 0;
  }

  /** Marks the last batch from `ready` as processed. */
  advance({ softState, hardState, entries, committedEntries }: Ready): void {
    if (O.isSome(softState)) this.#softState = softState.value;
    if (O.isSome(hardState)) this.#hardState = hardState.value;
    this.#effects = this.#effects.slice(this.#seen);
    this.#seen = 0;
    this.member.readOutbox();
    for (const entry of entries) assertEquals(this.member.disk.log.at(entry.index), entry, "the entry is stored");
    const last = committedEntries.at(-1);
    if (last !== undefined) this.step({ type: "Applied", index: last.index });
  }
}

const NOTHING: Ready = {
  softState: O.none,
  hardState: O.none,
  entries: [],
  snapshot: O.none,
  committedEntries: [],
  messages: [],
};

function withEffect(ready: Ready, effect: Effect): Ready {
  switch (effect.type) {
    case "Persist": {
      const { hardState, entries, snapshot, then } = effect;
      const first = entries.at(0)?.index ?? Infinity;
      return {
        ...ready,
        hardState: O.isSome(hardState) ? hardState : ready.hardState,
        entries: [...ready.entries.filter(({ index }) => index < first), ...entries],
        snapshot: O.isSome(snapshot) ? snapshot : ready.snapshot,
        messages: [
          ...ready.messages,
          ...then.flatMap((message) => message.type === "Persisted" || message.to === message.from ? [] : [message]),
        ],
      };
    }
    case "Send":
      return { ...ready, messages: [...ready.messages, effect.message] };
    case "Apply":
      return { ...ready, committedEntries: [...ready.committedEntries, ...effect.entries] };
    case "RoleChanged":
      return { ...ready, softState: O.some({ lead: effect.lead, role: effect.to }) };
    case "RestoreSnapshot": // already reported with its Persist
    case "SnapshotWanted": // these have no field in TinyKV's Ready
    case "ReadReady":
    case "ForwardedReadReady":
    case "Appended":
    case "Rejected":
    case "Refused":
    case "Fault":
      return ready;
  }
}

// A value that changed and changed back since the last batch counts as unchanged.
function news<T>(now: Option<T>, before: T): Option<T> {
  return O.isSome(now) && !equal(now.value, before) ? now : O.none;
}
