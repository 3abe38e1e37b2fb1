// Replays the log once more on a twin of the machine, to learn whether its replies are deterministic. Only a killed node
// whose first replay has given other replies than before does this.
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../../core/entry.ts";
import { silentLogger } from "../../../base/logging/logger.ts";
import { beginAt, managedOf } from "../../../machine/managed.ts";
import { hashReply } from "../../../machine/marks/reply_hash.ts";
import { ReplyTrail, summandOf } from "../../../machine/marks/reply_trail.ts";
import { inOtherEnvironment } from "../../../machine/marks/trail_check.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { NodeContext } from "../state/engine.ts";
import { firstSessionLimitsIn } from "../state/switch_entries.ts";
import { SystemState } from "../state/system_state.ts";
import { Applier } from "./apply.ts";
import { loadSnapshot } from "./load_snapshot.ts";

type Twin = StateMachine<unknown, unknown>;

/** Resolves with the trail of the entries after `from` up to `to`, or with null if the machine has no twin, or fails. */
export async function replayAgain(
  context: NodeContext & { readonly machine: object },
  from: number,
  to: number,
): Promise<ReplyTrail | null> {
  const { engine: { node: { log } }, settings, storage } = context;
  const twin = managedOf(context.machine)?.marking?.twin() as Twin | undefined;
  if (twin === undefined) return null;
  const system = new SystemState(firstSessionLimitsIn(storage.found.log) ?? settings.sessions);
  try {
    beginAt(twin, system.cluster);
    const snapshot = O.toNullable(storage.found.snapshot);
    const loaded = snapshot === null ? null : await loadSnapshot({ machine: twin, storage, system }, snapshot);
    if (loaded !== null && loaded.type !== "Loaded") return null;
    return await applyAll(context, { machine: twin, system }, from, log.slice(from + 1, to));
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
      clock,
      engine,
      logger: silentLogger,
      machine,
      skip: settings.skipEntries,
      slowMs: Infinity,
      storage,
      system,
      observer: {
        batchApplied: (batch) =>
          batch.replies((index, _, reply) => trail.add(index, summandOf(index, hashReply(reply)))),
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
