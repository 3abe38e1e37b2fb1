/**
 * Derives `Persist`, `Apply` and `RoleChanged` effects by comparing the node before and after a step, so that no
 * handler can forget them.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Draft } from "./draft.ts";
import { NO_ENTRIES, sameId } from "./entry.ts";
import { type Handled, ONLY_STABLE, ONLY_VOLATILE, persistThen } from "./handled.ts";
import { appended } from "./lists.ts";
import type { Message } from "./message.ts";
import type { Node } from "./node.ts";
import type { HardState, Persist } from "./outbox.ts";
import { isRoleChanged, roleChanged } from "./role_changed.ts";

/** Completes a handler's result in place by adding the derived effects. */
export function deriveEffects(before: Node, message: Message, handled: Handled): void {
  const after = handled[0];
  const effects = handled[1];
  if (after === before || effects === ONLY_VOLATILE) return;
  if (effects === ONLY_STABLE) return apply(before, after, handled);
  let begun: Draft<Persist> | null = null;
  if (effects.length > 0) {
    const head = effects[0];
    switch (head.type) {
      case "Refused":
      case "Fault":
        handled[0] = before; // a refused message leaves the node unchanged
        return;
      case "Persist":
        begun = head;
    }
  }
  persist(before, after, begun, handled);
  const released = before.commit !== after.commit || before.stable !== after.stable;
  if (released || before.pendingSnapshot !== after.pendingSnapshot) apply(before, after, handled);
  if (isRoleChanged(before, after)) reportRoleChange(before, message, after, handled);
}

/** Adds changed state to the step's `Persist`. `begun` is the `Persist` that the handler created, if any. */
function persist(before: Node, after: Node, begun: Draft<Persist> | null, handled: Handled): void {
  const voted = after.term !== before.term || (after.vote !== before.vote && !sameId(after.vote, before.vote));
  const moved = voted || after.commit !== before.commit;
  const entries = after.log === before.log ? NO_ENTRIES : after.log.written;
  const received = after.pendingSnapshot !== before.pendingSnapshot && O.isSome(after.pendingSnapshot);
  if (!moved && entries.length === 0 && !received) return;
  const persist = begun ?? beginPersist(handled);
  if (moved) persist.hardState = hardState(after);
  persist.entries = entries;
  if (received) persist.snapshot = after.pendingSnapshot;
  persist.sync = voted || entries.length > 0 || received;
}

function beginPersist(handled: Handled): Draft<Persist> {
  const [after, effects] = handled;
  const persist = persistThen(after, null);
  handled[1] = effects.length === 0 ? [persist] : [persist, ...effects];
  return persist;
}

function hardState({ term, vote, commit }: Node): O.Option<HardState> {
  return O.some({ term, vote, commit });
}

/**
 * Emits each entry once, when it is both committed and durable. Nothing is applied while a snapshot is being written;
 * afterwards the snapshot is restored first.
 */
function apply(before: Node, after: Node, handled: Handled): void {
  if (O.isSome(after.pendingSnapshot)) return;
  let given = Math.min(before.commit, before.stable);
  const restored = before.pendingSnapshot;
  if (O.isSome(restored)) {
    given = restored.value.index;
    handled[1] = appended(handled[1], { type: "RestoreSnapshot", snapshot: restored.value });
  }
  const to = Math.min(after.commit, after.stable);
  if (given >= to) return;
  const entries = after.log.slice(given + 1, to);
  handled[1] = appended(handled[1], { type: "Apply", entries });
}

/** Reports a new role, term or leader. A leader that steps down also rejects its pending reads. */
function reportRoleChange(before: Node, message: Message, after: Node, handled: Handled): void {
  if (before.role === "leader" && after.role !== "leader") {
    for (const { request } of before.own.reads.pending) {
      if (request.type !== "ReadIndex") continue;
      const ticket = O.some(request.ticket);
      handled[1] = appended(handled[1], { type: "Rejected", ticket, reason: "SteppedDown" });
    }
  }
  handled[1] = appended(handled[1], roleChanged(before, message, after));
}
