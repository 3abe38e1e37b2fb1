// Turns a path of the search into actions on nodes that keep their IDs, for a trace.
//
// The search has stored each action under the node IDs of a canonical state (`symmetry.ts`), and those IDs change from state to
// state. So this follows two paths at once: the canonical one, and a concrete one in which every node keeps its ID.
import type { Host } from "../../host/pure_host.ts";
import { decodeAction, encodeAction, MODE } from "./action.ts";
import { type Permutation, permuteInput } from "./permute.ts";
import type { StateSpace } from "./space.ts";
import type { Symmetry } from "./symmetry.ts";
import type { TracedAction } from "./trace.ts";

/** A copy of what `StateSpace` exposes about the successor that it is visiting. */
interface Successor extends Pick<StateSpace, "changed" | "violation"> {
  readonly words: Int32Array;
}

/** Repeats stored `actions` from the initial state. Afterwards `space.next` is the last state of the concrete path. */
export function replayPath(
  space: StateSpace,
  symmetry: Symmetry,
  initialHosts: readonly Host[],
  actions: readonly number[],
): readonly TracedAction[] {
  const { transitions } = space;
  space.begin(initialHosts);
  let canonical = space.next.slice(0, space.length);
  let concrete = canonical;
  let names = symmetry.renamings[0]; // maps IDs in the canonical state to IDs in the trace
  const traced: TracedAction[] = [];
  for (const action of actions) {
    const { node, input, mode } = decodeAction(action);
    const permuted = permuteInput(names, transitions.inputs.at(input));
    // Time passes on all nodes at once, so its action always has the first node.
    const tracedNode = permuted.type === "time" ? 0 : names[node] - 1;
    traced.push({ node: tracedNode, input: permuted, mode });

    follow(space, canonical, action);
    names = composePermutations(names, symmetry.renamings[symmetry.choose(space.next, space.length)]);
    canonical = space.next.slice(0, space.length);

    follow(space, concrete, encodeAction(transitions.inputNumber(permuted), tracedNode, MODE[mode]));
    concrete = space.next.slice(0, space.length);
  }
  return traced;
}

/** Makes `space.next` the successor of the state `words` by one action. */
function follow(space: StateSpace, words: Int32Array, action: number): void {
  space.violation = null;
  const matches: Successor[] = [];
  space.expand(words, words.length, (other) => {
    if (other === action) {
      matches.push({ words: space.next.slice(0, space.length), violation: space.violation, changed: space.changed });
    }
    space.violation = null; // or else `expand` would stop
  });
  const successor = matches.at(0);
  if (successor === undefined) {
    throw new Error("Cannot replay the path that the search found: the reducer is not deterministic.");
  }
  space.next.set(successor.words);
  space.length = successor.words.length;
  space.violation = successor.violation;
  space.changed = successor.changed;
}

/** Updates the mapping to trace IDs after `renaming` has permuted the state. */
function composePermutations(names: Permutation, renaming: Permutation): Permutation {
  const after = new Array<number>(names.length);
  for (let i = 0; i < names.length; i++) after[renaming[i] - 1] = names[i];
  return after;
}
