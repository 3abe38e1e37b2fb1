// Derives `Persist`, `Apply` and `RoleChanged` effects by comparing the node before and after a step, so that no
// handler can forget them.
import { sameId } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { type Handled, persistThen } from "./handled.ts";
import type { Message } from "./message.ts";
import type { Node } from "./node.ts";
import type { Effect, HardState, Outbox, Persist } from "./outbox.ts";
import { isRoleChanged, roleChanged } from "./role_changed.ts";

/** Completes a handler's result with the effects that follow from its change of state. */
export function deriveEffects(before: Node, message: Message, handled: Handled): Handled {
  const [after, effects] = handled;
  if (after === before) return handled;
  const head = effects.at(0);
  if (head?.type === "Refused" || head?.type === "Fault") return [before, effects];
  if (hasSameSources(before, after)) return handled;
  const begun = head?.type === "Persist" ? head : null;
  const persist = toPersist(before, after, begun);
  const outbox: Effect[] = persist === null ? [] : [persist];
  for (const effect of effects) if (effect !== begun) outbox.push(effect);
  for (const effect of toApply(before, after)) outbox.push(effect);
  if (isRoleChanged(before, after)) return [after, [...outbox, ...reportRoleChange(before, message, after)]];
  return [after, outbox];
}

/** Whether every field from which an effect is derived is unchanged, as it is after most ticks and heartbeats. */
function hasSameSources(before: Node, after: Node): boolean {
  return after.log === before.log && after.commit === before.commit && after.stable === before.stable &&
    after.pendingSnapshot === before.pendingSnapshot && after.term === before.term && after.vote === before.vote &&
    after.role === before.role && after.lead === before.lead;
}

/** The step's one `Persist`, with the changed state. If the handler began one, its messages wait for this write. */
function toPersist(before: Node, after: Node, begun: Persist | null): Persist | null {
  const voted = after.term !== before.term || !sameId(after.vote, before.vote);
  const moved = voted || after.commit !== before.commit;
  const entries = after.log.entriesSince(before.log);
  const snapshot = after.pendingSnapshot === before.pendingSnapshot ? O.none : after.pendingSnapshot;
  const sync = voted || entries.length > 0 || O.isSome(snapshot);
  if (!moved && !sync) return begun;
  const { then } = begun ?? persistThen(after, null);
  const hardState = moved ? O.some(hardStateOf(after)) : O.none;
  return { type: "Persist", hardState, entries, snapshot, sync, then };
}

function hardStateOf({ term, vote, commit }: Node): HardState {
  return { term, vote, commit };
}

/**
 * Emits each entry once, when it is both committed and durable. Nothing is applied while a snapshot is being written;
 * afterwards the snapshot is restored first.
 */
function toApply(before: Node, after: Node): Outbox {
  if (O.isSome(after.pendingSnapshot)) return [];
  if (O.isNone(before.pendingSnapshot)) return applyAfter(applicable(before), after);
  const snapshot = before.pendingSnapshot.value;
  return [{ type: "RestoreSnapshot", snapshot }, ...applyAfter(snapshot.index, after)];
}

function applyAfter(index: number, node: Node): Outbox {
  const last = applicable(node);
  return index < last ? [{ type: "Apply", entries: node.log.slice(index + 1, last) }] : [];
}

function applicable({ commit, stable }: Node): number {
  return Math.min(commit, stable);
}

/** Reports a new role, term or leader. A leader that steps down also rejects its pending reads. */
function reportRoleChange(before: Node, message: Message, after: Node): Outbox {
  const abandoned = before.role === "leader" && after.role !== "leader" ? before.own.reads.pending : [];
  const rejections = abandoned.flatMap(({ request }): readonly Effect[] =>
    request.type === "ReadIndex" ? [{ type: "Rejected", ticket: O.some(request.ticket), reason: "SteppedDown" }] : []
  );
  return [...rejections, roleChanged(before, message, after)];
}
