// Replays the log once more on a twin of the machine, to learn whether it is deterministic. A node does this only if its first
// replay has given other replies than before, or before it stops at a split.
import type { Entry } from "../../../../core/entry.ts";
import { type Mark, sharePart } from "../../../../core/marks/mark.ts";
import { silentLogger } from "../../../base/logging/logger.ts";
import { beginAt, managedOf } from "../../../machine/abilities.ts";
import { ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import { inOtherEnvironment } from "../../../machine/marks/trail_check.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { abilitiesOf, type NodeContext } from "../state/engine.ts";
import { firstSessionLimitsIn } from "../state/switch_entries.ts";
import { SystemState } from "../state/system_state.ts";
import { Applier } from "./apply.ts";
import { loadSnapshot } from "./load_snapshot.ts";
import { hashMachine, markKindFor } from "./mark_hashes.ts";

type Twin = StateMachine<unknown, unknown>;

type ReplayContext = NodeContext & { readonly machine: object };

/** Whether the log after the snapshot at `from` rebuilds the state of `mark`. The twin of a wrapper lacks its `digest`. */
export async function isReproduced(context: ReplayContext, from: number, mark: Mark): Promise<boolean> {
  const second = from <= mark.index ? await replayAgain(context, from, mark.index) : null;
  const hash = second && await hashMachine(second.twin, markKindFor(second.twin) ?? mark.kind, mark.index);
  return hash !== null && sharePart(hash, mark.hash);
}

/** Applies the entries after the snapshot at `from` up to `to`. Resolves with null if the machine has no twin, or fails. */
export async function replayAgain(
  context: ReplayContext,
  from: number,
  to: number,
): Promise<{ readonly trail: ReplyTrail; readonly twin: Twin } | null> {
  const { engine: { node: { log } }, settings, storage } = context;
  const twin = managedOf(context.machine)?.marking?.twin() as Twin | undefined;
  if (twin === undefined) return null;
  const system = new SystemState(firstSessionLimitsIn(storage.found.log) ?? settings.sessions);
  try {
    beginAt(twin, system.cluster);
    const snapshot = from === 0 ? null : { index: from, term: log.termAt(from) };
    const loaded = snapshot === null ? null : await loadSnapshot({ machine: twin, storage, system }, snapshot);
    if (loaded !== null && loaded.type !== "Loaded") return null;
    const trail = from === to
      ? new ReplyTrail(from)
      : await applyAll(context, { machine: twin, system }, from, log.slice(from + 1, to));
    return trail && { trail, twin };
  } catch {
    return null;
  }
}

function applyAll(
  { clock, engine: { node }, settings, storage }: NodeContext,
  { machine: twin, system }: { readonly machine: Twin; readonly system: SystemState },
  from: number,
  entries: readonly Entry[],
): Promise<ReplyTrail | null> {
  const trail = new ReplyTrail(from);
  const elsewhere = inOtherEnvironment();
  const machine: Twin = { ...twin, apply: (batch) => elsewhere(() => twin.apply(batch)) };
  const ignore = (): void => {};
  return new Promise((resolve) => {
    // The reducer must not learn of this replay. Replies do not depend on the members.
    const engine = { node, deliver: ignore, step: () => [], wake: ignore, stop: () => resolve(null) };
    const applier = new Applier({
      abilities: abilitiesOf(twin, storage),
      clock,
      engine,
      logger: silentLogger,
      machine,
      skip: settings.skipEntries,
      slowMs: Infinity,
      storage,
      system,
      observer: {
        batchApplied: (batch) => batch.replies((index, _, reply) => trail.add(index, reply)),
        appliedUpTo: (index) => {
          if (index === from + entries.length) resolve(trail);
        },
        applied: ignore,
        reconfigured: ignore,
        restored: ignore,
      },
    }, from);
    applier.add(entries);
    applier.flush();
  });
}
