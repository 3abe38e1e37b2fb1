/**
 * Folds a message log: every message through the reducer, node by node.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { isOwn } from "../run/message_origin.ts";
import type { Reducer } from "../run/run.ts";
import type { Disk } from "./log_line.ts";
import type { LogEvent } from "./log_event.ts";
import type { Message } from "./message.ts";

/** A message that a node got, and what came of it. */
export interface LogStep {
  readonly before: Node;
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
  /** When, in milliseconds; null if the log does not say it. */
  readonly at: number | null;
  /** The line with the message, or with the one that made the node tell itself this. */
  readonly line: number;
}

/** The nodes of a log, as far as it was read. */
export class LogFold {
  readonly #nodes = new Map<NodeId, Node>();
  readonly #disk: Disk;
  readonly #step: Reducer;

  constructor(disk: Disk, step: Reducer = coreStep) {
    this.#disk = disk;
    this.#step = step;
  }

  /** Their states. */
  get nodes(): ReadonlyMap<NodeId, Node> {
    return this.#nodes;
  }

  /** The steps that come of an event; none where a node begins. */
  take({ at, happened, line, node: id }: LogEvent): readonly LogStep[] {
    if ("state" in happened) {
      this.#nodes.set(id, happened.state);
      return [];
    }
    if (!("message" in happened)) return [];
    const steps: LogStep[] = [];
    const inbox: Message[] = [happened.message];
    let node = this.#nodes.get(id);
    for (const message of inbox) {
      if (node === undefined) break; // a reader has begun it
      const [after, outbox] = this.#step(node, message);
      steps.push({ before: node, message, after, outbox, at, line });
      if (this.#disk === "instant") inbox.push(...toItself(outbox));
      node = after;
    }
    if (node !== undefined) this.#nodes.set(id, node);
    return steps;
  }
}

function toItself(outbox: Outbox): readonly Message[] {
  return outbox.flatMap((effect) => effect.type === "Persist" ? effect.then.filter(isOwn) : []);
}
