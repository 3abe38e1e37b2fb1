// Counts notable events, to verify that the random schedules exercise the behavior that they claim to check.
import * as O from "fp-ts/lib/Option.js";
import { isJoint } from "../../../core/configuration.ts";
import { isConfChange } from "../../../core/mod.ts";
import { type Check, violated } from "./check.ts";

export type Event =
  | "elections"
  | "elections lost"
  | "leaders that stepped down"
  | "entries committed"
  | "configuration changes applied"
  | "joint configurations entered"
  | "snapshots installed"
  | "logs compacted"
  | "entries overwritten"
  | "transfers that made a leader"
  | "reads answered at once"
  | "reads answered to a follower"
  | "writes lost in a crash"
  | "restarts"
  | "proposals forwarded"
  | "requests rejected";

/** A count of events. */
export type EventCounts = Map<Event, number>;

/** Every event that is counted. */
export const EVENTS: readonly Event[] = [
  "elections",
  "elections lost",
  "leaders that stepped down",
  "entries committed",
  "configuration changes applied",
  "joint configurations entered",
  "snapshots installed",
  "logs compacted",
  "entries overwritten",
  "transfers that made a leader",
  "reads answered at once",
  "reads answered to a follower",
  "writes lost in a crash",
  "restarts",
  "proposals forwarded",
  "requests rejected",
];

/** An observer that counts events into `counts`. */
export function countEvents(counts: EventCounts): Check {
  const count = (event: Event, times = 1): void => void counts.set(event, (counts.get(event) ?? 0) + times);
  const transferred = new Set<number>();
  return {
    name: "census",
    acting(action, world) {
      if (action.type !== "crash") return;
      const { node, queue: { length: writes } } = world.resolve(action.node);
      if (node !== null && writes > 0) count("writes lost in a crash", writes);
    },
    started(host) {
      if (host.incarnation > 1) count("restarts");
    },
    stepped({ before, after, outbox }) {
      if (after.commit > before.commit) count("entries committed", after.commit - before.commit);
      if (after.log !== before.log) {
        if (after.log.first > before.log.first && O.isNone(after.pendingSnapshot)) count("logs compacted");
        const { index, term } = before.log.last;
        if (index > after.log.snapshot.index && !after.log.matches(index, term)) count("entries overwritten");
      }
      if (!isJoint(before.configuration) && isJoint(after.configuration)) count("joint configurations entered");
      for (const effect of outbox) {
        switch (effect.type) {
          case "RoleChanged":
            if (effect.to === "leader") count("elections");
            if (effect.from === "leader") count("leaders that stepped down");
            if (effect.reason.type === "ElectionLost") count("elections lost");
            if (effect.reason.type === "TransferRequested") transferred.add(effect.term);
            if (effect.to === "leader" && transferred.has(effect.term)) count("transfers that made a leader");
            break;
          case "ReadReady":
            count("reads answered at once");
            break;
          case "ForwardedReadReady":
            count("reads answered to a follower");
            break;
          case "Rejected":
            count("requests rejected");
            break;
          case "Apply":
            count("configuration changes applied", effect.entries.filter(isConfChange).length);
            break;
          case "RestoreSnapshot":
            count("snapshots installed");
            break;
          case "Send":
            if (effect.message.type === "ForwardedPropose") count("proposals forwarded");
            break;
          case "Persist": // not counted
          case "SnapshotWanted":
          case "Appended":
          case "Refused":
          case "Fault":
        }
      }
    },
  };
}

/** Fails if any kind of event never occurred. */
export function assertEverythingHappened(counts: EventCounts): void {
  const missing = EVENTS.filter((event) => (counts.get(event) ?? 0) === 0);
  if (missing.length > 0) violated("Census", `the schedules had no ${missing.join(", no ")}`);
}
