// Handles the transport's reports of snapshot outcomes and unreachable peers. These come from etcd, not the paper.
import { withProgress } from "./append_response.ts";
import { positionOf } from "./configuration.ts";
import { type Handled, noEffects } from "./handled.ts";
import type { SnapshotStatus, Unreachable } from "./message.ts";
import type { Leader } from "./node.ts";
import { becomeProbe } from "./progress.ts";

/** Returns a peer to probing after its snapshot transfer succeeded or failed. */
export function stepSnapshotStatus(leader: Leader, message: SnapshotStatus): Handled {
  const position = positionOf(leader.configuration, message.peer);
  const progress = leader.own.progress[position];
  if (position < 0 || progress.state !== "snapshot") return noEffects(leader);
  // In both cases, pause until the peer acknowledges the snapshot or responds to a heartbeat.
  const probe = becomeProbe(message.arrived ? progress : { ...progress, pendingSnapshot: 0 });
  return noEffects(withProgress(leader, position, { ...probe, paused: true }));
}

/** Returns an unreachable peer to probing, because pipelined entries were probably lost. */
export function stepUnreachable(leader: Leader, message: Unreachable): Handled {
  const position = positionOf(leader.configuration, message.peer);
  if (position < 0 || leader.own.progress[position].state !== "replicate") return noEffects(leader);
  return noEffects(withProgress(leader, position, becomeProbe(leader.own.progress[position])));
}
