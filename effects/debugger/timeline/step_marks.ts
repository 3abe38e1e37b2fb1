// Summarizes a step as a bit set of `MARKS`, so that notable steps can be found and drawn without replaying them.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox } from "../../../core/outbox.ts";
import { MARKS } from "./timeline.ts";

/** Computes a step's bit set of {@linkcode MARKS}. */
export function marksOf(before: Node, message: Message, after: Node, outbox: Outbox): number {
  let marks = 0;
  if (after.commit > before.commit) marks |= MARKS.commit;
  if (after.configuration !== before.configuration) marks |= MARKS.configuration;
  if (message.type === "SnapshotAvailable") marks |= MARKS.snapshot;
  for (let i = 0; i < outbox.length; i++) marks |= markOf(outbox[i]);
  return marks;
}

function markOf(effect: Effect): number {
  switch (effect.type) {
    case "RoleChanged":
      return MARKS.role;
    case "RestoreSnapshot":
      return MARKS.snapshot;
    case "Send":
      return effect.message.type === "InstallSnapshot" ? MARKS.snapshot : 0;
    case "Rejected":
      return MARKS.rejected;
    case "Refused":
    case "Fault":
      return MARKS.fault;
    case "Persist":
    case "Apply":
    case "SnapshotWanted":
    case "ReadReady":
    case "ForwardedReadReady":
    case "Appended":
      return 0;
  }
}
