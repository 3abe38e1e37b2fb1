/**
 * Forks a whole cluster: the nodes go on from a step of their recording, and some of their messages are changed.
 *
 * What happens after the fork follows from the recording:
 *
 * - Requests of the hosts (ticks, proposals, reads, campaigns) come in the recorded order.
 * - A node receives what was recorded until one of its messages is another one. From then on it has diverged: its disk and its
 *   state machine finish at once whatever they are given.
 * - A message that was sent in the recording as well is delivered as there: in the recorded step, late, twice or never. One
 *   that is not sent any more does not arrive.
 * - A new message is delivered like the recorded one between the same nodes that was sent next to it: it takes as many steps,
 *   or is lost as well.
 * - A node that was started again in the recording starts with what its disk holds now.
 *
 * @module
 */
import type { Message } from "../../../core/message.ts";
import { EditError } from "./fork.ts";
import { Future } from "./fork_future.ts";
import type { ForkedTimeline, ForkTimelineOptions, TimelineEdits } from "./forked.ts";
import type { Timeline } from "../timeline/timeline.ts";

export * from "./forked.ts";

/** The future that `edits` make of `timeline`. Throws {@linkcode EditError}. */
export function forkTimeline(
  timeline: Timeline,
  edits: TimelineEdits,
  options: ForkTimelineOptions = {},
): ForkedTimeline {
  checkEdits(timeline, edits);
  const { at, drop = [], edit = new Map<number, Message>(), insert = [] } = edits;
  const future = new Future(timeline, at, options);
  for (const { node, message } of insert) future.insert(node, message);
  const dropped = new Set(drop);
  for (let number = at + 1; number <= timeline.length && !future.over; number++) {
    future.advance(number);
    if (dropped.has(number)) future.vanish(timeline.step(number));
    else future.recorded(timeline.step(number), edit.get(number));
  }
  future.settle();
  return future.outcome();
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
      `Step ${number} cannot be changed: only the steps ${at + 1} to ${length} are behind step ${at}.`,
    );
  }
  for (const { node } of insert) {
    if (!nodes.includes(node)) {
      throw new EditError(`No message can be inserted for node ${node}: its recording is missing.`);
    }
  }
}
