// The profile: the state that a node reports to a peer in each handshake, and again when it changes. It travels as JSON,
// so transports need not understand it and later versions can add fields.
import * as t from "io-ts";
import type { Handshake, Profile } from "../../../../core/forming/handshake.ts";
import type { Roster } from "../../../../core/forming/probe.ts";
import type { PeerIdentity } from "../../transport/transport.ts";
import { LINEAGE, NATURAL, parseJson } from "./record_codec.ts";
import { BASE_VERSION, MIN_PEER_VERSION } from "./cluster_versions.ts";

/** A peer's handshake in decoded form. */
export type Peer = Omit<PeerIdentity, "profile"> & Handshake;

const IDS = t.readonlyArray(NATURAL);

export const ROSTER: t.Type<Roster, unknown> = t.type({ from: NATURAL, voters: IDS, members: IDS, highestId: NATURAL });

const PRESENCE = t.intersection([
  t.type({ isYoung: t.boolean, isLeaving: t.boolean, dead: IDS }),
  t.partial({ isLongRunning: t.boolean }),
]);

const FINAL_TRIAL = t.type({ index: NATURAL, to: NATURAL, time: t.number });

const TRIAL_RESULT = t.intersection([FINAL_TRIAL, t.partial({ hash: t.string })]);

const MACHINE = t.intersection([
  t.type({ oldestNeeded: NATURAL, hasFailed: t.boolean }),
  t.partial({ failedAt: NATURAL, hasPassed: t.boolean, trial: FINAL_TRIAL, result: TRIAL_RESULT }),
  t.partial({ fields: t.readonlyArray(t.string), isManual: t.boolean, requestsSwitch: t.boolean }),
]);

const PROFILE: t.Type<Profile, unknown> = t.intersection([
  t.type({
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
    foundedAt: t.number,
    term: NATURAL,
    cluster: t.string,
  }),
  t.partial({ ephemeralExpect: NATURAL }),
  t.partial({ presence: PRESENCE, roster: ROSTER, missesFounders: t.boolean, hasMarks: t.boolean }),
  t.partial({ machine: MACHINE, runaways: t.type({ stuck: IDS, failed: IDS, finished: IDS }) }),
]);

/** Decodes a peer's profile. Returns undefined if it is malformed. */
export function decodePeer({ profile: json, ...peer }: PeerIdentity): Peer | undefined {
  const profile = json === undefined ? undefined : parseJson(PROFILE, json);
  if (profile !== undefined) return { ...peer, profile, version: profile.version, starts: profile.starts };
  // The profile of an old release lacks fields. Admission refuses such a peer as outdated, and says what to do.
  const version = json === undefined ? BASE_VERSION : parseJson(t.type({ version: NATURAL }), json)?.version;
  return version !== undefined && version < MIN_PEER_VERSION ? { ...peer, version, starts: 0 } : undefined;
}
