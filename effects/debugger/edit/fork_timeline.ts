// Forks a whole cluster at a recorded step, with some messages changed. After the fork:
//
// - Host requests (ticks, proposals, reads, campaigns) keep their recorded order.
// - A node diverges at its first changed input. From then on its writes and applies complete immediately.
// - A message that was also recorded has the same delay, duplication or loss. One that is no longer sent never arrives.
// - A new message has the delay or loss of the nearest recorded message on the same link.
// - From the first change on, only messages that the fork's nodes have sent arrive. A node without a recording is silent.
// - Nodes keep running after their recording ends.
// - A recorded restart recovers from the forked disk, without what the recorded one had lost (`recovery.ts`).
// - If the log states its stops and partitions, they happen again, and only they lose a new message.
import type { Message } from "../../../core/message.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { FUNCTION, NON_NEGATIVE } from "../../base/options/types.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import { disruptionsUpTo } from "../timeline/index/disruptions.ts";
import { unrecordedMembers } from "../timeline/index/runs.ts";
import { nodesInWords } from "../../base/words.ts";
import { EDIT_OPTIONS, EditError } from "./fork.ts";
import { ForkSimulation } from "./fork_simulation.ts";
import type { ForkedTimeline, ForkTimelineOptions, TimelineEdits } from "./forked.ts";
import type { Timeline } from "../timeline/timeline.ts";

export * from "./forked.ts";

const FORK_OPTIONS: OptionTable<ForkTimelineOptions> = { step: FUNCTION, maxSteps: NON_NEGATIVE };

/** Simulates the cluster of `timeline` with `edits` applied. Throws {@linkcode EditError}. */
export function forkTimeline(
  timeline: Timeline,
  edits: TimelineEdits,
  given: ForkTimelineOptions = {},
): ForkedTimeline {
  const options = decodeOrThrow(given, FORK_OPTIONS);
  checkEdits(timeline, decodeOrThrow(edits, EDIT_OPTIONS));
  const { at, drop = [], edit = new Map<number, Message>(), insert = [] } = edits;
  const simulation = new ForkSimulation(timeline, at, options);
  for (const { node, message } of insert) simulation.insert(node, message);
  const dropped = new Set(drop);
  for (let number = at + 1; number <= timeline.length && !simulation.isAtLimit; number++) {
    simulation.advanceTo(number);
    const step = timeline.step(number);
    const replacement = edit.get(number);
    if (dropped.has(number)) simulation.drop(step);
    else if (replacement !== undefined) simulation.replace(step, replacement);
    else simulation.repeat(step);
  }
  return simulation.finish();
}

/** The sentence that a fork lacks the messages of the members without a recording, if there are any. */
export function describeUnrecorded(timeline: Timeline): readonly string[] {
  const ids = unrecordedMembers(timeline);
  return ids.length === 0
    ? []
    : [`Nothing arrives from ${nodesInWords(ids)} after the change, for lack of a recording.`];
}

function checkEdits(
  timeline: Timeline,
  { at, drop = [], edit = new Map<number, Message>(), insert = [] }: TimelineEdits,
): void {
  const { length, nodes } = timeline;
  if (!Number.isSafeInteger(at) || at < 0 || at > length) {
    throw new EditError(`There is no step ${at}: the steps are numbered from 1 to ${length}.`);
  }
  for (const number of [...drop, ...edit.keys()]) {
    if (number > at && number <= length) continue;
    throw new EditError(
      `Step ${number} cannot be changed: only steps ${at + 1} to ${length} come after step ${at}.`,
    );
  }
  for (const { node } of insert) {
    if (!nodes.includes(node)) {
      throw new EditError(`No message can be inserted for node ${node}: its recording is missing.`);
    }
    if (stoppedBy(disruptionsUpTo(timeline, at)).has(node)) {
      throw new EditError(`No message can be inserted for node ${node}: it is stopped at step ${at}.`);
    }
  }
}
