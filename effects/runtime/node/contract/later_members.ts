// Optional members that were added to interfaces after users could implement them.
//
// An object that was written for an earlier release may have a field of its own with such a name, as a table that
// counts its rows has a `size`. Such objects enter through the functions below, which hide a field that has another
// type than the member. A user's method of the same name looks like ours, so new members use symbols as keys.
import type { Clock } from "../../../base/clock/clock.ts";
import { type MemberFilter, method, objectWith, withoutCollisions } from "../../own_fields.ts";
import type { Durability, StateMachine } from "../../../machine/state_machine.ts";
import type { OpenStorage, Storage } from "../../storage/storage.ts";
import type { OpenTransport } from "../../transport/transport.ts";

export function adaptMachine<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
): StateMachine<Command, Reply, Query, Answer> {
  return withoutCollisions(machine, {
    due: method,
    toWatchers: method,
    expiredToWatchers: method,
    watchedBytes: method,
    digest: method,
    mayGrow: method,
    endsBatch: method,
    merging: objectWith("sizeOf"),
    durability: adaptDurability,
  });
}

export const adaptDurability: MemberFilter = (durability) =>
  durability && withoutCollisions(durability as Durability, {
    wasCorrupt: (value) => typeof value === "boolean" ? value : undefined,
    notices: (value) => Array.isArray(value) ? value : undefined,
    size: method,
  });

export function adaptStorage(storage: Storage): Storage {
  return withoutCollisions(storage, { peekIdentity: method });
}

export function adaptOpenStorage(storage: OpenStorage): OpenStorage {
  return withoutCollisions(storage, {
    dropSnapshots: method,
    takeSnapshot: method,
    createBackup: method,
    space: method,
  });
}

export function adaptOpenTransport(transport: OpenTransport): OpenTransport {
  return withoutCollisions(transport, { probe: method, resolve: method, certificate: method });
}

export function adaptClock(clock: Clock): Clock {
  return withoutCollisions(clock, { date: method });
}
