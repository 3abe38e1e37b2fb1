// Replays a message log: runs each message through its receiver's reducer, and keeps the resulting states.
//
// A log has one of two disk modes. With a "logged" disk, the host's reports such as `Persisted` are lines of the log.
// With an "instant" disk, as in most handwritten logs, every write completes at once, and the fold adds those reports
// itself.
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import type { DiskMode } from "../native/log_line.ts";
import type { NativeEvent, NativeHappened } from "../events/native_event.ts";
import type { Message } from "../../recorder/mod.ts";
import { isCopy, MIN_SHARED_ENTRIES } from "../native/stated_logs.ts";

/** One reducer call caused by a log line. */
export interface LogStep {
  readonly before: Node;
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
  /** The time in milliseconds, if logged. */
  readonly at: number | null;
  /** The line of the message, or of its cause if the message was added for an instant disk. */
  readonly line: number;
}

/** The states of a log's nodes after the events so far. */
export class LogFold {
  readonly #nodes = new Map<NodeId, Node>();
  readonly #disk: DiskMode;
  readonly #step: typeof coreStep;

  constructor(disk: DiskMode, step: typeof coreStep = coreStep) {
    this.#disk = disk;
    this.#step = step;
  }

  get nodes(): ReadonlyMap<NodeId, Node> {
    return this.#nodes;
  }

  /** Applies an event and returns the resulting steps. A state event has none. */
  take<What extends { readonly kind: string }>(
    { at, happened, line, node: id }: NativeEvent<What>,
  ): readonly LogStep[] {
    if (!isFolded(happened)) return [];
    if (happened.kind === "state") {
      this.#nodes.set(id, happened.state);
      return [];
    }
    const steps: LogStep[] = [];
    const inbox: Message[] = [this.#withSharedEntries(happened.message)];
    let node = this.#nodes.get(id);
    for (const message of inbox) {
      if (node === undefined) break; // unreachable: readers emit a node's state before its messages
      const [after, outbox] = this.#step(node, message);
      steps.push({ before: node, message, after, outbox, at, line });
      // The loop also visits the messages that are added here.
      if (this.#disk === "instant") inbox.push(...reportsOfWrites(outbox));
      node = after;
    }
    if (node !== undefined) this.#nodes.set(id, node);
    return steps;
  }

  /** Each line decodes its own copy of an entry. If the host never compacts, those copies would fill the memory. */
  #withSharedEntries(message: Message): Message {
    if (message.type !== "Append" || message.entries.length === 0) return message;
    const log = this.#nodes.get(message.from)?.log;
    if (log === undefined || log.length < MIN_SHARED_ENTRIES) return message;
    return { ...message, entries: message.entries.map((entry) => sharedWith(log, entry)) };
  }
}

function isFolded(
  happened: { readonly kind: string },
): happened is NativeHappened & { readonly kind: "message" | "state" } {
  return happened.kind === "message" || happened.kind === "state";
}

/** What the node gets back once the writes in `outbox` are durable. */
function reportsOfWrites(outbox: Outbox): readonly Message[] {
  return outbox.flatMap((effect) => effect.type === "Persist" ? effect.then.filter(isSelfAddressed) : []);
}

/** The copy of `entry` in `log`, or `entry` itself if there is none. */
function sharedWith(log: Log, entry: Entry): Entry {
  const known = entry.index >= log.first && entry.index <= log.lastIndex ? log.at(entry.index) : entry;
  return isCopy(known, entry) ? known : entry;
}

/**
 * The messages that must arrive exactly as a reducer has sent them. A host may rewrite or create others, such as
 * snapshots.
 */
export const COMPARED_TYPES: ReadonlySet<string> = new Set([
  "RequestVote",
  "RequestVoteResponse",
  "Append",
  "AppendResponse",
  "Heartbeat",
]);
