/**
 * The profile: the state that a node reports to a peer in each handshake, and again when it changes. It travels as JSON,
 * so transports need not understand it and later versions can add fields.
 *
 * @module
 */
import * as t from "io-ts";
import type { PeerIdentity } from "../../transport/transport.ts";
import { legacyStartCount } from "./legacy.ts";
import type { Lineage } from "./record.ts";
import { LINEAGE, NATURAL, parseJson } from "./record_codec.ts";
import { BASE_VERSION, LOG_TIME_VERSION, RECORD_VERSION } from "./version.ts";

/** A node's report about itself. Fields without a comment mirror `NodeMetadata`. */
export interface Profile {
  /** The highest cluster version that the node supports. */
  readonly version: number;
  /** The application version that the node runs. */
  readonly appVersion: number;
  readonly lineage: Lineage;
  readonly identifiedAt: number;
  /** The index of the last applied entry. */
  readonly applied: number;
  /** Whether the node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** Whether the node's cluster record lists the node's current incarnation. */
  readonly isRecorded: boolean;
  readonly rolledBack: boolean;
  readonly starts: number;
  readonly startTokens: readonly string[];
  /** The recipient's start token, if the node has refused that process for a rollback. */
  readonly refusedToken: string | null;
  /** Whether the node's cluster record lists the recipient as removed. */
  readonly recipientRemoved: boolean;
}

/** A peer's handshake in decoded form. Older versions send no profile. */
export interface Peer extends Omit<PeerIdentity, "profile"> {
  readonly profile?: Profile;
}

const PROFILE: t.Type<Profile, unknown> = t.type({
  version: NATURAL,
  appVersion: NATURAL,
  lineage: LINEAGE,
  identifiedAt: NATURAL,
  applied: NATURAL,
  isEmpty: t.boolean,
  isRecorded: t.boolean,
  rolledBack: t.boolean,
  starts: NATURAL,
  startTokens: t.readonlyArray(t.string),
  refusedToken: t.union([t.string, t.null]),
  recipientRemoved: t.boolean,
});

/** The cluster version implied by each minor version of the handshake. */
const VERSION_BY_MINOR = [BASE_VERSION, LOG_TIME_VERSION, LOG_TIME_VERSION];

/** Decodes a peer's profile. Returns undefined if it is malformed. */
export function decodePeer({ profile: json, ...peer }: PeerIdentity): Peer | undefined {
  if (json === undefined || versionOf(peer) < RECORD_VERSION) return peer;
  const profile = parseJson(PROFILE, json);
  return profile && { ...peer, profile };
}

/** The highest cluster version that a peer supports. */
export function versionOf({ minor = 0, profile }: Peer): number {
  return profile?.version ?? VERSION_BY_MINOR[minor] ?? RECORD_VERSION;
}

/** How often a peer has started, or 0 if it does not report that. */
export function startsOf({ profile, session = "" }: Peer): number {
  return profile?.starts ?? legacyStartCount(session);
}
