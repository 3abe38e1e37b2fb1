// Recorded runs of a single-node cluster, for tests about payloads rather than replication.
import { bootstrap, type Bytes, DEFAULT_OPTIONS as options, type Message, proposal } from "../../../core/mod.ts";
import { type Run, runOf } from "../../../effects/recording/run.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { right } from "../../support/either.ts";
import { InstantCluster } from "../../recording/instant_cluster.ts";
import { timelineOf } from "./chaos.ts";

/** Runs the node on the given messages. Disk writes and applies complete immediately. */
export function singleNodeRun(inputs: readonly Message[]): Run {
  const first = right(bootstrap({ id: 1, options }, [1]));
  const messages: Message[] = [];
  const cluster = new InstantCluster([first], ({ message }) => messages.push(message));
  for (const message of inputs) cluster.receive(first.id, message);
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
