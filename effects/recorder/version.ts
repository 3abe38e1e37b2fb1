// The version in the header of a message log. A replay must take exactly the steps of the release that wrote the log,
// so the version also selects the reducer's behavior.
//
// Earlier releases shared four quirks with etcd's raft, which were fixed one after the other: it could stall, it
// trusted its peers' messages, a single voter could serve stale reads, and a stale leader got no answer. `core/etcd_quirks.ts` can turn each of them
// back on.
import {
  answersStaleLeaders,
  avoidsStalls,
  checksEveryRead,
  checksPeers,
  withEtcdReads,
  withEtcdSilence,
  withEtcdStalls,
  withEtcdTrust,
} from "../../core/etcd_quirks.ts";
import type { Options } from "../../core/options.ts";
import type { Version } from "../wire/version.ts";

/**
 * The version of the format that this program writes. 1.1 added the optional election rules, 1.3 the flags for fast
 * failover, 1.4 `moveReason`, 1.5 short promises and `among`, and 1.6 `hasLongTimeout`. 1.7 ended etcd's trust,
 * 1.8 its stale reads, and 1.9 its silence towards a stale leader. 1.9 also added the lines for malformed inputs.
 */
export const LOG_VERSION: Version = { major: 1, minor: 9 };

/** Logs up to this version come from releases that had etcd's stalls, and are replayed with them. */
const LAST_VERSION_WITH_STALLS: Version = { major: 1, minor: 2 };

/** Logs up to this version come from releases that did not validate their peers' messages. */
const LAST_VERSION_WITH_TRUST: Version = { major: 1, minor: 6 };

/** Logs up to this version come from releases in which a single voter did not check every read. */
const LAST_VERSION_WITH_STALE_READS: Version = { major: 1, minor: 7 };

/** Logs up to this version come from releases in which a node may ignore a leader of an older term. */
const LAST_VERSION_WITH_SILENCE: Version = { major: 1, minor: 8 };

/** The options with which nodes take the steps of the release that wrote a log of this version. */
export function optionsInVersion(options: Options, { minor }: Version): Options {
  if (minor <= LAST_VERSION_WITH_STALLS.minor) return withEtcdStalls(options);
  if (minor <= LAST_VERSION_WITH_TRUST.minor) return withEtcdTrust(options);
  if (minor <= LAST_VERSION_WITH_STALE_READS.minor) return withEtcdReads(options);
  return minor <= LAST_VERSION_WITH_SILENCE.minor ? withEtcdSilence(options) : options;
}

/** The newest version whose logs replay with the steps of a node that has these options. */
export function versionFor(options: Options): Version {
  if (!avoidsStalls(options)) return LAST_VERSION_WITH_STALLS;
  if (!checksPeers(options)) return LAST_VERSION_WITH_TRUST;
  if (!checksEveryRead(options)) return LAST_VERSION_WITH_STALE_READS;
  return answersStaleLeaders(options) ? LOG_VERSION : LAST_VERSION_WITH_SILENCE;
}
