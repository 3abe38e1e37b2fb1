// When `startHost` warns of a *stall*: a peer's small messages arrive, but what this node sends it has no effect. Raft repeats
// for ever, and holds no election while heartbeats pass, so nothing else would show it.
//
// For example, a proxy refuses bodies above 100 kB, and the leader's next append has 200 kB. The follower answers every
// heartbeat, but its match index stays the same. After four election timeouts, the leader warns once. If the follower were
// down instead, it would be silent, and those ticks would not count.
import type { Options } from "../options.ts";

/** The length of a stall that causes a warning, in election timeouts. It is just below the default timeout of a request. */
const STALL_TIMEOUTS = 4;
/** A snapshot in one message shows no progress while it travels. By this time, four copies have been sent. */
const WHOLE_SNAPSHOT_TIMEOUTS = 15;

export interface Stall {
  /** The last observed `progress`, or -1 before the first observation. */
  readonly progress: number;
  /** The ticks that have counted since it changed. 0 <= ticks <= WHOLE_SNAPSHOT_TIMEOUTS * electionTick. */
  readonly ticks: number;
  readonly hasWarned: boolean;
}

/** What a host knows at a tick about the entries or the batch that a peer has not acknowledged. */
export interface Observation {
  /** A number that changes whenever the peer acknowledges something. */
  readonly progress: number;
  /** The ticks since the peer's last message. */
  readonly silentTicks: number;
  /** Whether the peer is acknowledging parts. That only pauses the count, because it may then reject the whole message. */
  readonly arePartsMoving: boolean;
  readonly isWholeSnapshot: boolean;
}

export const NO_STALL: Stall = { progress: -1, ticks: 0, hasWarned: false };

/** Also returns whether to warn now, which happens once for each stall. */
export function observe(stall: Stall, seen: Observation, options: Options): readonly [Stall, shouldWarn: boolean] {
  const { progress } = seen;
  if (progress !== stall.progress) return [{ ...NO_STALL, progress }, false];
  const counts = seen.silentTicks <= options.heartbeatTick && !seen.arePartsMoving;
  if (!counts || stall.hasWarned) return [stall, false];
  const ticks = stall.ticks + 1;
  const shouldWarn = ticks >= options.electionTick * (seen.isWholeSnapshot ? WHOLE_SNAPSHOT_TIMEOUTS : STALL_TIMEOUTS);
  return [{ progress, ticks, hasWarned: shouldWarn }, shouldWarn];
}
