// What `rerun` knows about a host between a start and a crash: the inputs that it has not stepped yet, the delays that
// it waits for, and the messages that it may not send before its next write. Messages are identified by `keyOf`.
import type { Outbox } from "../../../core/outbox.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import { Message } from "../../recorder/mod.ts";
import type { GiveInput } from "./surroundings.ts";

export class HostProcess {
  /** Gives the host an input. Null until the host has started. */
  give: GiveInput | null = null;
  hasCrashed = false;
  ticksGiven = 0;
  ticksStepped = 0;
  /** The unresolved calls of `delay`, oldest first. */
  readonly delays: { readonly finish: () => void; readonly tick: number }[] = [];
  /** The keys of the inputs that the host has been given, and has not stepped yet. */
  readonly queued: string[] = [];
  /** The keys of the inputs that the host has produced and stepped itself, and that the log has not reached yet. */
  readonly produced: string[] = [];
  /** The latest input. It is handled when the host's function has returned, and any promise of it has resolved. */
  latestInput: { isHandled: boolean } = { isHandled: true };
  /** The messages that wait for a write since the host last stored anything. Null if no write is due. */
  #waiting: Set<string> | null = null;
  /** The messages that may have left. */
  readonly #released = new Set<string>();

  /** Notes that the host has passed `message` to the reducer, which returned `outbox`. */
  stepped(message: Message, outbox: Outbox): void {
    const key = keyOf(message);
    if (!remove(this.queued, key)) this.produced.push(key);
    if (message.type === "Tick") this.ticksStepped++;
    for (const { sync, then } of outbox.filter((effect) => effect.type === "Persist")) {
      if (sync) this.#waiting ??= new Set();
      const keys = this.#waiting ?? this.#released;
      for (const dependent of then) {
        if (!isSelfAddressed(dependent)) keys.add(keyOf(dependent));
      }
    }
  }

  /** A host may batch, so any write may hold everything that was due. */
  stored(): void {
    for (const key of this.#waiting ?? []) this.#released.add(key);
    this.#waiting = null;
  }

  waitsForWrite(message: Message): boolean {
    return this.#waiting !== null && this.#waiting.has(keyOf(message)) && !this.#released.has(keyOf(message));
  }
}

/** Equal for messages that stand for each other. A host chooses its own tickets and contexts, and may merge reports. */
export function keyOf(message: Message): string {
  if (message.type === "Propose") return JSON.stringify(Message.encode({ ...message, ticket: 0 }));
  if (message.type === "SnapshotAvailable") return `${message.type} ${message.index}`;
  if ("from" in message || message.type === "Persisted") return JSON.stringify(Message.encode(message));
  return message.type;
}

/** Removes the first occurrence of `key`, and returns whether there was one. */
export function remove(keys: string[], key: string): boolean {
  const at = keys.indexOf(key);
  if (at >= 0) keys.splice(at, 1);
  return at >= 0;
}
