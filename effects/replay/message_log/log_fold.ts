// Runs every message of a log through its receiver's reducer.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { isSameEntry } from "../checks/invariants/entries.ts";
import { isSelfAddressed } from "../common/message_origin.ts";
import type { Reducer } from "../recording/run.ts";
import type { DiskMode } from "./native/log_line.ts";
import type { LogEvent } from "./log_event.ts";
import type { Message } from "./native/message.ts";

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

/** The number of entries from which sharing them saves more than it costs. */
const MIN_SHARED_LOG = 2_000;

/** The states of a log's nodes after the events so far. */
export class LogFold {
  readonly #nodes = new Map<NodeId, Node>();
  readonly #disk: DiskMode;
  readonly #step: Reducer;

  constructor(disk: DiskMode, step: Reducer = coreStep) {
    this.#disk = disk;
    this.#step = step;
  }

  get nodes(): ReadonlyMap<NodeId, Node> {
    return this.#nodes;
  }

  /** Applies an event and returns the resulting steps. A state event has none. */
  take({ at, happened, line, node: id }: LogEvent): readonly LogStep[] {
    if ("state" in happened) {
      this.#nodes.set(id, this.#stateWithSharedEntries(happened.state));
      return [];
    }
    if (!("message" in happened)) return [];
    const steps: LogStep[] = [];
    const inbox: Message[] = [this.#withSharedEntries(happened.message)];
    let node = this.#nodes.get(id);
    for (const message of inbox) {
      if (node === undefined) break; // unreachable: readers emit a node's state before its messages
      const [after, outbox] = this.#step(node, message);
      steps.push({ before: node, message, after, outbox, at, line });
      for (const effect of this.#disk === "instant" ? outbox : []) {
        if (effect.type === "Persist") inbox.push(...effect.then.filter(isSelfAddressed));
      }
      node = after;
    }
    if (node !== undefined) this.#nodes.set(id, node);
    return steps;
  }

  // Each line decodes its own copy of an entry. If the host never compacts, those copies would fill the memory.

  #withSharedEntries(message: Message): Message {
    if (message.type !== "Append" || message.entries.length === 0) return message;
    const log = this.#nodes.get(message.from)?.log;
    if (log === undefined || log.length < MIN_SHARED_LOG) return message;
    return { ...message, entries: message.entries.map((entry) => sharedWith(log, entry)) };
  }

  #stateWithSharedEntries(state: Node): Node {
    const { id, log } = state;
    const previous = this.#nodes.get(id)?.log;
    if (previous === undefined || log.length < MIN_SHARED_LOG) return state;
    const entries = log.slice(log.first, log.lastIndex).map((entry) => sharedWith(previous, entry));
    return { ...state, log: Log.of(log.snapshot, entries) };
  }
}

/** The copy of `entry` in `log`, or `entry` itself if there is none. */
function sharedWith(log: Log, entry: Entry): Entry {
  const known = entry.index >= log.first && entry.index <= log.lastIndex ? log.at(entry.index) : entry;
  return known.size === entry.size && isSameEntry(known, entry) ? known : entry;
}
