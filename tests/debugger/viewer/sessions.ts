// Plays random sessions of the playground, with the actions that its page offers.
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { TestCluster } from "../../../effects/checks/cluster/test_cluster.ts";
import type { Action } from "../../../effects/debugger/viewer/playground/action.ts";
import { framesOf, type Preset, PRESETS } from "../../../effects/debugger/viewer/playground/presets.ts";
import { type Frame, nextFrame } from "../../../effects/debugger/viewer/playground/run.ts";

export interface Session {
  readonly preset: Preset;
  /** The preset's own run, with which `frames` begins. */
  readonly script: readonly Frame[];
  readonly frames: readonly Frame[];
}

const COMMANDS = ["x=1", "a b", "é€😀", "~.&=#%+", '"quoted"', "<b>bold</b>"];

/** Leaves a preset at a random frame. Some sessions end before their first action. */
export function randomSession(seed: number): Session {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const preset = PRESETS[seed % PRESETS.length];
  const scripted = framesOf(preset);
  const frames = scripted.slice(0, 1 + below(scripted.length));
  for (let count = below(4) === 0 ? below(4) : below(200); count > 0; count--) {
    const last = frames[frames.length - 1];
    frames.push(nextFrame(last, randomAction(last.cluster, below)));
  }
  return { preset, script: scripted, frames };
}

function randomAction(cluster: TestCluster, below: (limit: number) => number): Action {
  const pick = <A>(items: readonly A[]): A => items[below(items.length)];
  const id = pick(cluster.ids);
  const peer = pick(cluster.ids.filter((other) => other !== id));
  const packets = cluster.inFlight();
  const actions: Action[] = [["partition", id], ["heal"], ["heal"], ["disconnect", id, peer], ["connect", id, peer]];
  if (cluster.isUp(id)) actions.push(["crash", id], ["campaign", id], ["propose", pick(COMMANDS), id]);
  else actions.push(["restart", id], ["restart", id], ["restart", id]);
  if (packets.length > 0) actions.push(["drop", { id: pick(packets).id }], ["deliver", { id: pick(packets).id }]);
  return below(3) === 0 ? pick(actions) : ["tick"];
}
