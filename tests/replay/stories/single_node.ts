/**
 * Recorded runs of a single-node cluster, for tests about payloads rather than replication.
 *
 * @module
 */
import {
  bootstrap,
  type Bytes,
  DEFAULT_OPTIONS as options,
  type Message,
  type Node,
  proposal,
  step,
} from "../../../core/mod.ts";
import { type Run, runOf } from "../../../effects/replay/run/run.ts";
import type { Timeline } from "../../../effects/replay/timeline/timeline.ts";
import { right } from "../../either.ts";
import { timelineOf } from "./chaos.ts";

/** Runs the node on the given messages. Disk writes and applies complete immediately. */
export function singleNodeRun(inputs: readonly Message[]): Run {
  const first = right(bootstrap({ id: 1, options }, [1]));
  let node: Node = first;
  const messages: Message[] = [];
  const waiting: Message[] = [];
  for (const message of inputs) {
    waiting.push(message);
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [after, outbox] = step(node, next);
      messages.push(next);
      node = after;
      for (const effect of outbox) {
        if (effect.type === "Persist") waiting.push(...effect.then);
        if (effect.type === "Apply") {
          waiting.push({ type: "Applied", index: effect.entries[effect.entries.length - 1].index });
        }
      }
    }
  }
  return runOf(first, messages);
}

export function singleNodeTimeline(inputs: readonly Message[]): Promise<Timeline> {
  return timelineOf(new Map([[1, [singleNodeRun(inputs)]]]));
}

/** Elects the node (entry 1) and proposes each of `data`, with tickets from 1. */
export function singleNodeWith(data: readonly Bytes[]): Promise<Timeline> {
  return singleNodeTimeline([
    { type: "Campaign" },
    ...data.map((one, i): Message => ({ type: "Propose", ticket: i + 1, entries: [proposal(one)] })),
  ]);
}
