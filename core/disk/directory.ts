// When a node checks that its data directory still exists, and when a missing one raises the alarm.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";

/** How often a node checks: rarely while it is idle, and often while it gets writes. */
const CHECK_INTERVAL_MS = { idle: 2_000, writing: 100 } as const;

/** `startJob` closes its node within this time, and needs no alarm. */
const ALARM_DELAY_MS = 2_000;

export type Activity = keyof typeof CHECK_INTERVAL_MS;

export interface DirectoryChecks {
  readonly checkedAt: number;
  /** The first of the consecutive checks that have missed the directory, if the last one did. */
  readonly lostSince: Option<number>;
}

export const UNCHECKED: DirectoryChecks = { checkedAt: -Infinity, lostSince: O.none };

export function isCheckDue({ checkedAt }: DirectoryChecks, activity: Activity, now: number): boolean {
  return now >= checkedAt + CHECK_INTERVAL_MS[activity];
}

export function withCheck({ lostSince }: DirectoryChecks, isLost: boolean, now: number): DirectoryChecks {
  return { checkedAt: now, lostSince: isLost ? O.some(O.toNullable(lostSince) ?? now) : O.none };
}

export function raisesAlarm({ checkedAt, lostSince }: DirectoryChecks): boolean {
  return O.isSome(lostSince) && checkedAt >= lostSince.value + ALARM_DELAY_MS;
}
