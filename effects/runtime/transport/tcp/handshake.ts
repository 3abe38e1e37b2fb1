/**
 * How two ends of a connection introduce themselves: which versions, which cluster, which node, which data folder.
 *
 * ```text
 * introduction   announcement (12) · kind · cluster · from · to · incarnation · session · [address] · last (1.2) · [profile] (1.3)
 * ```
 *
 * What follows the announcement is written so that the oldest version in it can be read by, and a later version may add
 * fields at the end, which an older node does not look at. So a node can name a version that it cannot read.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import {
  agreeOn,
  ANNOUNCEMENT,
  Enumeration,
  type Format,
  FORMATS,
  type Reader,
  readOption,
  type Version,
  writeAnnouncement,
  writeOption,
  type Writer,
} from "../../wire/mod.ts";
import { parseAddress } from "../address.ts";
import type { LocalNode, PeerIdentity } from "../transport.ts";

/** What a connection is for: messages and requests, or one snapshot. */
export type ConnectionKind = "messages" | "snapshot";

/** What one end says of itself. */
export interface Introduction {
  /** What the connection is for. */
  readonly kind: ConnectionKind;
  readonly cluster: string;
  readonly from: NodeId;
  /** Whom it believes to talk to. */
  readonly to: NodeId;
  readonly incarnation: Incarnation;
  /** Its process: 16 hexadecimal digits that are different after every start. */
  readonly session: string;
  /** Where it can be reached. */
  readonly address: Option<Address>;
  /** The last entry of the log that it has started with; nodes before version 1.2 do not say it. */
  readonly last?: number;
  /** Opaque data for the admission policy. Absent before version 1.3. */
  readonly profile?: string;
  /** The minor version of the handshake that it speaks, as far as this node does too. It is in the announcement. */
  readonly minor: number;
}

/** The other end speaks no version of the protocol that is known here. */
export interface UnknownVersion {
  /** Which ones it speaks, in a sentence. */
  readonly unknownVersion: string;
}

const KINDS = new Enumeration<ConnectionKind>("kind of connection", { messages: 1, snapshot: 2 });
const LAST_SINCE_MINOR = 2;

/** The minor version that adds profiles, and the introduction in a refusal. */
export const PROFILE_SINCE_MINOR = 3;

/** Stands for a node whose id is not known yet. Only the shared peer certificate is valid for it. */
export const UNASSIGNED_ID = Number.MAX_SAFE_INTEGER;

const DIGITS = /^[0-9a-f]{16}$/;

export function writeIntroduction(
  writer: Writer,
  introduction: Introduction,
  format: Format = speaking(introduction.minor),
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

/** Reads an introduction, if it is in a version that is known. */
export function readIntroduction(reader: Reader, format: Format = FORMATS.handshake): Introduction | UnknownVersion {
  const agreed = agreeOn(reader.raw(ANNOUNCEMENT), "handshake", format);
  if (E.isLeft(agreed) && agreed.left.type === "OtherFormat") throw reader.failure("this is another protocol");
  const introduction = E.isLeft(agreed) ? { unknownVersion: agreed.left.message } : readRest(reader, agreed.right);
  reader.remaining();
  return introduction;
}

/**
 * Whether `mine` and `theirs` belong together; on the left is why not, in a sentence that both operators can use.
 */
export function match(mine: Introduction, theirs: Introduction | UnknownVersion): Either<string, void> {
  if ("unknownVersion" in theirs) {
    return E.left(`Node ${mine.from} says: ${theirs.unknownVersion}`);
  }
  if (mine.from === UNASSIGNED_ID) return E.left("The node at this address is still in discovery and has no id.");
  if (theirs.cluster !== mine.cluster) {
    return E.left(
      `Node ${theirs.from} belongs to cluster ${theirs.cluster}, node ${mine.from} to ${mine.cluster}: they were first ` +
        "started with different lists of members, or one of them was recovered without the other.",
    );
  }
  if (theirs.to !== mine.from) {
    return E.left(`Node ${theirs.to} was called, but here is node ${mine.from}: check the addresses of the members.`);
  }
  if (theirs.from === mine.from) {
    return E.left(`Another node calls itself ${mine.from} too: every node needs a number of its own.`);
  }
  if (theirs.from !== mine.to) {
    return E.left(`Node ${mine.to} was called, but node ${theirs.from} answered: check the addresses of the members.`);
  }
  if (theirs.kind !== mine.kind) return E.left(`Node ${theirs.from} answers for another kind of connection.`);
  return E.right(undefined);
}

/** Tells a node what it can learn from a caller, whether the two belong together or not. */
export function greeted(
  local: Pick<LocalNode, "id" | "cluster" | "called" | "met">,
  { address, cluster, from, to }: Introduction,
): void {
  if (to === local.id) local.called?.(cluster);
  else if (cluster === local.cluster && from !== local.id && O.isSome(address)) local.met?.(from, address.value);
}

/** Who a peer is, as the handler wants to know it. */
export function identity({ from, incarnation, address, last, minor, profile, session }: Introduction): PeerIdentity {
  return { id: from, incarnation, address, last, minor, session, ...profile === undefined ? {} : { profile } };
}

function speaking(minor: number): Format {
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
  if (!DIGITS.test(digits)) throw reader.failure("16 hexadecimal digits are missing");
  return digits;
}

function readId(reader: Reader): NodeId {
  const id = reader.varint();
  if (id === 0) throw reader.failure("0 is no node");
  return id;
}

function readAddress(reader: Reader): Address {
  const address = reader.string();
  if (E.isLeft(parseAddress(address))) throw reader.failure("an address is not host:port");
  return address;
}
