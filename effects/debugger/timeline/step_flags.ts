// Summarizes a step as a bit set of `STEP_FLAGS`, so that notable steps can be found and drawn without replaying them.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox } from "../../../core/outbox.ts";
import { STEP_FLAGS } from "./timeline.ts";

/** Computes a step's bit set of {@linkcode STEP_FLAGS}. */
export function flagsOf(before: Node, message: Message, after: Node, outbox: Outbox): number {
  let flags = 0;
  if (after.commit > before.commit) flags |= STEP_FLAGS.commit;
  if (after.configuration !== before.configuration) flags |= STEP_FLAGS.configuration;
  if (message.type === "SnapshotAvailable") flags |= STEP_FLAGS.snapshot;
  for (let i = 0; i < outbox.length; i++) flags |= flagOf(outbox[i]);
  return flags;
}

function flagOf(effect: Effect): number {
  switch (effect.type) {
    case "RoleChanged":
      return STEP_FLAGS.role;
    case "RestoreSnapshot":
      return STEP_FLAGS.snapshot;
    case "Send":
      return effect.message.type === "InstallSnapshot" ? STEP_FLAGS.snapshot : 0;
    case "Rejected":
      return STEP_FLAGS.rejected;
    case "Refused":
    case "Fault":
      return STEP_FLAGS.fault;
    case "Persist":
    case "Apply":
    case "SnapshotWanted":
    case "ReadReady":
    case "ForwardedReadReady":
    case "Appended":
      return 0;
  }
}
