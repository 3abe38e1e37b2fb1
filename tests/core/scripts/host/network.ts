// A FIFO network whose messages a transcript can drop, duplicate or reorder.
import type { NodeId, PeerMessage } from "../../../../core/mod.ts";

/** A message filter. Omitted fields match anything. */
export interface Selection {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly type?: string;
}

/** The messages in flight and the blocked links. */
export class Network {
  #waiting: readonly PeerMessage[] = [];
  #blocked = new Set<string>();

  /** The messages in flight, oldest first. */
  get waiting(): readonly PeerMessage[] {
    return this.#waiting;
  }

  /** Queues a message. Returns false if its link is blocked. */
  send(message: PeerMessage): boolean {
    if (this.#blocked.has(line(message.from, message.to))) return false;
    this.#waiting = [...this.#waiting, message];
    return true;
  }

  /** Takes the selected messages off the network. */
  take(selection: Selection): readonly PeerMessage[] {
    const taken = this.#waiting.filter((message) => isSelected(message, selection));
    this.#waiting = this.#waiting.filter((message) => !taken.includes(message));
    return taken;
  }

  /** Queues a second copy of the selected messages. */
  double(selection: Selection): readonly PeerMessage[] {
    // Copied because `take` compares by identity.
    const copies = this.#waiting.filter((message) => isSelected(message, selection)).map((message) => ({ ...message }));
    this.#waiting = [...this.#waiting, ...copies];
    return copies;
  }

  /** Reverses the order of the selected messages. */
  reverse(selection: Selection): readonly PeerMessage[] {
    const reversed = this.#waiting.filter((message) => isSelected(message, selection)).reverse();
    let next = 0;
    this.#waiting = this.#waiting.map((message) => isSelected(message, selection) ? reversed[next++] : message);
    return reversed;
  }

  /** Drops all future messages from `from` to `to`. */
  cut(from: NodeId, to: NodeId): void {
    this.#blocked.add(line(from, to));
  }

  /** Restores all links. */
  heal(): void {
    this.#blocked.clear();
  }
}

function line(from: NodeId, to: NodeId): string {
  return `${from}→${to}`;
}

function isSelected(message: PeerMessage, { from, to, type }: Selection): boolean {
  return (from === undefined || message.from === from) && (to === undefined || message.to === to) &&
    (type === undefined || message.type === type);
}
