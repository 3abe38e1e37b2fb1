// The handshake: each end states its protocol versions, cluster, node id and incarnation.
//
// ```text
// introduction   announcement (12) · kind · cluster · from · to · incarnation · session · [address] · last (1.2) · [profile] (1.3)
// ```
//
// Later minor versions only append fields, which older nodes skip.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import {
  ANNOUNCEMENT_BYTES,
  Enumeration,
  type Format,
  FORMATS,
  negotiateVersion,
  type Reader,
  readOption,
  type Version,
  writeAnnouncement,
  writeOption,
  type Writer,
} from "../../../wire/mod.ts";
import { parseAddress } from "../address.ts";
import { DISCOVERING } from "../refusal.ts";
import type { LocalNode, PeerIdentity } from "../transport.ts";

/** A connection carries either messages and requests, or one snapshot. */
export type ConnectionKind = "messages" | "snapshot";

/** The identity that one end sends in the handshake. */
export interface Introduction {
  readonly kind: ConnectionKind;
  readonly cluster: string;
  readonly from: NodeId;
  /** The node that the sender expects at the other end. */
  readonly to: NodeId;
  readonly incarnation: Incarnation;
  /** A random name for the sender's process, as 16 hex digits. */
  readonly session: string;
  /** The sender's advertised address. */
  readonly address: Option<Address>;
  /** The index of the sender's last log entry at startup. Absent before version 1.2. */
  readonly last?: number;
  /** Opaque data for the admission policy. Absent before version 1.3. */
  readonly profile?: string;
  /** The highest minor version that both ends support. */
  readonly minor: number;
}

/** Replaces the introduction of a peer that has no protocol version in common with this node. */
export interface UnknownVersion {
  /** An error message that names the versions. */
  readonly unknownVersion: string;
}

const KINDS = new Enumeration<ConnectionKind>("connection kind", { messages: 1, snapshot: 2 });
const LAST_SINCE_MINOR = 2;

/** The minor version that adds profiles, and the introduction in a refusal. */
export const PROFILE_SINCE_MINOR = 3;

/** Stands for a node whose id is not known yet. Only the shared peer certificate is valid for it. */
export const UNASSIGNED_ID = Number.MAX_SAFE_INTEGER;

const DIGITS = /^[0-9a-f]{16}$/;

export function writeIntroduction(
  writer: Writer,
  introduction: Introduction,
  format: Format = formatWithMinor(introduction.minor),
): void {
  writeAnnouncement(writer, "handshake", format);
  KINDS.write(writer, introduction.kind);
  writer.string(introduction.cluster);
  writer.varint(introduction.from);
  writer.varint(introduction.to);
  writer.string(introduction.incarnation);
  writer.string(introduction.session);
  writeOption(writer, introduction.address, (writer, address) => writer.string(address));
  if (introduction.minor >= LAST_SINCE_MINOR) writer.varint(introduction.last ?? 0);
  if (introduction.minor >= PROFILE_SINCE_MINOR) writer.string(introduction.profile ?? "");
}

/** Reads an introduction, skipping any fields added by later minor versions. */
export function readIntroduction(reader: Reader, format: Format = FORMATS.handshake): Introduction | UnknownVersion {
  const agreed = negotiateVersion(reader.raw(ANNOUNCEMENT_BYTES), "handshake", format);
  if (E.isLeft(agreed) && agreed.left.type === "OtherFormat") throw reader.failure("not the raftfold peer protocol");
  const introduction = E.isLeft(agreed) ? { unknownVersion: agreed.left.message } : readRest(reader, agreed.right);
  reader.remaining();
  return introduction;
}

/** Checks that two introductions are compatible. The error on the left is logged on both nodes. */
export function match(mine: Introduction, theirs: Introduction | UnknownVersion): Either<string, void> {
  if ("unknownVersion" in theirs) {
    return E.left(`Node ${mine.from} reports: ${theirs.unknownVersion}`);
  }
  if (mine.from === UNASSIGNED_ID) return E.left(DISCOVERING);
  if (theirs.cluster !== mine.cluster) {
    return E.left(
      `Node ${theirs.from} belongs to cluster ${theirs.cluster}, node ${mine.from} to ${mine.cluster} (these are cluster ` +
        "names, not the ids that `status` shows): they were first started with different initial members, or one of " +
        "them was restored or recovered without the other.",
    );
  }
  if (theirs.to !== mine.from) {
    return E.left(`Dialed node ${theirs.to} but reached node ${mine.from}. Check the members' addresses.`);
  }
  if (theirs.from === mine.from) {
    return E.left(`Two nodes use the id ${mine.from}. Every node needs a unique id.`);
  }
  if (theirs.from !== mine.to) {
    return E.left(`Dialed node ${mine.to} but reached node ${theirs.from}. Check the members' addresses.`);
  }
  if (theirs.kind !== mine.kind) return E.left(`Node ${theirs.from} answered with the wrong connection kind.`);
  return E.right(undefined);
}

/** Passes a dialer's cluster name or address to the local node, even if the handshake then fails. */
export function noteDialer(
  local: Pick<LocalNode, "id" | "cluster" | "called" | "met">,
  { address, cluster, from, to }: Introduction,
): void {
  if (to === local.id) local.called?.(cluster);
  else if (cluster === local.cluster && from !== local.id && O.isSome(address)) local.met?.(from, address.value);
}

/** Converts an introduction for `TransportHandler.admit`. */
export function identity({ from, incarnation, address, last, minor, profile, session }: Introduction): PeerIdentity {
  return { id: from, incarnation, address, last, minor, session, ...profile === undefined ? {} : { profile } };
}

function formatWithMinor(minor: number): Format {
  return { ...FORMATS.handshake, newest: { ...FORMATS.handshake.newest, minor } };
}

function readRest(reader: Reader, { minor }: Version): Introduction {
  return {
    kind: KINDS.read(reader),
    cluster: readDigits(reader),
    from: readId(reader),
    to: readId(reader),
    incarnation: readDigits(reader),
    session: readDigits(reader),
    address: readOption(reader, readAddress),
    ...minor >= LAST_SINCE_MINOR ? { last: reader.varint() } : {},
    ...minor >= PROFILE_SINCE_MINOR ? readProfile(reader) : {},
    minor,
  };
}

function readProfile(reader: Reader): Pick<Introduction, "profile"> {
  const profile = reader.string();
  return profile === "" ? {} : { profile };
}

function readDigits(reader: Reader): string {
  const digits = reader.string();
  if (!DIGITS.test(digits)) throw reader.failure("expected 16 hexadecimal digits");
  return digits;
}

function readId(reader: Reader): NodeId {
  const id = reader.varint();
  if (id === 0) throw reader.failure("a node id must not be 0");
  return id;
}

function readAddress(reader: Reader): Address {
  const address = reader.string();
  if (E.isLeft(parseAddress(address))) throw reader.failure("an address is not host:port");
  return address;
}
