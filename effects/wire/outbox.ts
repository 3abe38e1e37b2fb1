// Encodes the effects of a step. Recordings store hashes of this encoding.
import type { PeerMessage, Persisted } from "../../core/message.ts";
import type { Effect } from "../../core/outbox.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { BOOLEAN, BYTES, type Codec, list, option, OPTIONAL_VARINT, union, VARINT } from "./codec.ts";
import { readEntries, writeEntries } from "./entry.ts";
import { Enumeration } from "./enumeration.ts";
import { readHardState, writeHardState } from "./hard_state.ts";
import { readMessage, readPeerMessage, writeMessage } from "./message.ts";
import { REJECT_REASONS, ROLE_NAMES } from "./names.ts";
import type { Reader } from "./reader.ts";
import { FAULT_REASON, REFUSED_REASON, ROLE_CHANGE_REASON } from "./reasons.ts";
import { readSnapshot, writeSnapshot } from "./snapshot.ts";
import type { Writer } from "./writer.ts";

const ENTRIES: Codec<Extract<Effect, { type: "Apply" }>["entries"]> = {
  write: (writer, entries) => writeEntries(writer, entries),
  read: (reader) => readEntries(reader),
};

const SNAPSHOT: Codec<Snapshot> = { write: writeSnapshot, read: readSnapshot };

export const EFFECT: Codec<Effect> = union<Effect>(
  new Enumeration("effect", {
    Persist: 0,
    Send: 1,
    Apply: 2,
    RestoreSnapshot: 3,
    SnapshotWanted: 4,
    ReadReady: 5,
    ForwardedReadReady: 6,
    Appended: 7,
    Rejected: 8,
    RoleChanged: 9,
    Refused: 10,
    Fault: 11,
  }),
  {
    Persist: {
      hardState: option({ write: writeHardState, read: readHardState }),
      entries: ENTRIES,
      snapshot: option(SNAPSHOT),
      sync: BOOLEAN,
      then: list<PeerMessage | Persisted>({ write: writeMessage, read: readFollowUp }),
    },
    Send: { message: { write: writeMessage, read: readPeerMessage } },
    Apply: { entries: ENTRIES },
    RestoreSnapshot: { snapshot: SNAPSHOT },
    SnapshotWanted: { to: VARINT },
    ReadReady: { ticket: VARINT, index: VARINT },
    ForwardedReadReady: { context: BYTES, index: VARINT },
    Appended: { ticket: VARINT, first: VARINT, count: VARINT },
    Rejected: { ticket: OPTIONAL_VARINT, reason: REJECT_REASONS },
    RoleChanged: { from: ROLE_NAMES, to: ROLE_NAMES, term: VARINT, lead: OPTIONAL_VARINT, reason: ROLE_CHANGE_REASON },
    Refused: { reason: REFUSED_REASON },
    Fault: { reason: FAULT_REASON },
  },
);

export function writeEffect(writer: Writer, effect: Effect): void {
  EFFECT.write(writer, effect);
}

/** Reads a message from `Persist.then`: a peer message or `Persisted`. */
function readFollowUp(reader: Reader): PeerMessage | Persisted {
  const message = readMessage(reader);
  if (message.type === "Persisted" || "from" in message) return message;
  throw reader.failure(`${message.type} cannot follow a Persist`);
}
