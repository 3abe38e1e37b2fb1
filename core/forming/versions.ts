// Whether a process is recent enough for a cluster. An outdated member would be refused by every peer, and would still
// hold back every later rollout. A process that is joining must not become outdated meanwhile.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import type { VersionGap } from "./reasons.ts";

/** The first version that is lower than required, if any. A version that is not stated passes. */
export function versionGap(
  { appVersion = Infinity, version = Infinity }: { readonly appVersion?: number; readonly version?: number },
  { minAppVersion = 0, minVersion = 0 }: { readonly minAppVersion?: number; readonly minVersion?: number },
): Option<VersionGap> {
  const versions: readonly VersionGap[] = [
    { kind: "cluster", actual: version, required: minVersion },
    { kind: "application", actual: appVersion, required: minAppVersion },
  ];
  return O.fromNullable(versions.find(({ actual, required }) => actual < required));
}

/** How long a request to join holds back higher versions. It spans several rounds of probes. */
const JOINER_HOLD_MS = 10_000;

/** A version that a process which is about to join uses. The cluster's version does not rise above it meanwhile. */
export interface VersionHold {
  readonly version: number;
  readonly until: number;
}

/** Adds or renews the hold for a joiner's version, if it has one, and forgets expired holds. */
export function withJoiner(
  holds: readonly VersionHold[],
  version: number | undefined,
  now: number,
): readonly VersionHold[] {
  const others = holds.filter((hold) => hold.until > now && hold.version !== version);
  return version === undefined ? others : [...others, { version, until: now + JOINER_HOLD_MS }];
}

export function heldVersions(holds: readonly VersionHold[], now: number): readonly number[] {
  return holds.filter(({ until }) => until > now).map(({ version }) => version);
}
