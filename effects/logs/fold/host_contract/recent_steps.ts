// Remembers each node's latest steps, to recognize a host that returns to an earlier state by mistake. That breaks rule
// 1 of the contract for hosts. It happens if a host calls `step` from inside an effect, and then overwrites the result.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { isSameState } from "../../../recorder/mod.ts";
import type { HostStep } from "./watcher.ts";

/** A host that steps an old state has usually taken it just before. */
const MAX_RECENT_STEPS = 32;

/** The latest steps that changed each node's state. */
export class RecentSteps<Step extends Pick<HostStep, "after" | "before"> = HostStep> {
  readonly #steps = new Map<NodeId, Step[]>();

  add(step: Step): void {
    const recent = entryOf(this.#steps, step.after.id, () => []);
    if (step.after === step.before) return;
    recent.push(step);
    if (recent.length > MAX_RECENT_STEPS) recent.shift();
  }

  /** Oldest first. */
  of(id: NodeId): readonly Step[] {
    return this.#steps.get(id) ?? [];
  }

  /** The latest step that began or ended in `state`. */
  find(state: Node): { readonly step: Step; readonly side: "after" | "before" } | null {
    for (const step of this.of(state.id).toReversed()) {
      if (isEqual(step.after, state)) return { step, side: "after" };
      if (isEqual(step.before, state)) return { step, side: "before" };
    }
    return null;
  }
}

/** Like {@linkcode isSameState}, but quick for states that differ. */
export function isEqual(a: Node, b: Node): boolean {
  return a.term === b.term && a.commit === b.commit && a.electionElapsed === b.electionElapsed &&
    a.log.lastIndex === b.log.lastIndex && isSameState(a, b);
}
