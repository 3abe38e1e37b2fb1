// Finds a link that carries a leader's heartbeats, but not its entries, as when a proxy drops large messages.
//
// The deliveries alone look like a leader that sends no entries. So this follows what the leader's reducer has sent.
// For each peer it remembers the oldest data that has not arrived, and counts the heartbeats that the peer answers
// meanwhile.
import { type NodeId, payloadSize } from "../../../core/entry.ts";
import { MIN_MESSAGE_BYTES } from "../../../core/host/parts/protocol.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Shell } from "../../json/shell_tags.ts";
import { nodesInWords } from "../../base/words.ts";
import { many } from "../../describe/describe.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { type Cause, diagnose, type Diagnosis, possibleIf } from "../diagnosis.ts";

/** Entries or a snapshot that a leader has sent for an election timeout, without an arrival. */
export interface Undelivered {
  readonly shell: Shell;
  readonly leader: NodeId;
  readonly peers: readonly NodeId[];
  readonly isSnapshot: boolean;
  /** The data in the smallest of those messages. */
  readonly bytes: number;
  /** Where the first was sent, and where the last answer to a heartbeat arrived. */
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** The oldest entries, or the snapshot, that a leader has sent to one peer and that have not arrived. */
interface Pending {
  /** The first index that the peer lacks. */
  readonly index: number;
  readonly isSnapshot: boolean;
  readonly sentAt: number;
  bytes: number;
  answeredAt: number;
  /** The leader's ticks in which the peer has answered a heartbeat, and the latest of them. */
  answeredTicks: number;
  lastTick: number;
}

interface Leadership {
  node: Node;
  ticks: number;
  readonly pending: Map<NodeId, Pending>;
}

export class UndeliveredData {
  readonly #shell: Shell;
  readonly #leaders = new Map<NodeId, Leadership>();
  /** Without the steps of a peer, its silence does not show whether a message has arrived. */
  readonly #seen = new Set<NodeId>();
  /**
   * The peers that ignore entries, as on a full disk. They record only some of those, so their silence shows nothing.
   */
  readonly #ignoring = new Set<NodeId>();

  constructor(shell: Shell) {
    this.#shell = shell;
  }

  /** `at` is the step's line or number. */
  stepped(message: Message, after: Node, outbox: Outbox, at: number): void {
    this.#seen.add(after.id);
    this.#takeArrival(after.id, message);
    if (after.role !== "leader") {
      this.#leaders.delete(after.id);
      return;
    }
    const leadership = entryOf(this.#leaders, after.id, () => ({ node: after, ticks: 0, pending: new Map() }));
    leadership.node = after;
    if (message.type === "Tick") leadership.ticks++;
    if (message.type === "HeartbeatResponse") countAnswer(leadership, message.from, at);
    for (const effect of outbox) if (effect.type === "Send") this.#sent(leadership, effect.message, at);
  }

  /** What the latest leader is still unable to deliver. */
  finish(): Undelivered | null {
    const latest = [...this.#leaders.values()].sort((a, b) => b.node.term - a.node.term).at(0);
    if (latest === undefined) return null;
    const { node } = latest;
    const stalled = [...latest.pending]
      .filter(([peer, pending]) => this.#isStalled(latest, peer, pending))
      .sort(([a], [b]) => a - b);
    if (stalled.length === 0) return null;
    const [, { answeredAt, isSnapshot, sentAt }] = stalled[0];
    const alike = stalled.filter(([, one]) => one.isSnapshot === isSnapshot);
    const bytes = Math.min(...alike.map(([, one]) => one.bytes));
    const peers = alike.map(([peer]) => peer);
    return { shell: this.#shell, leader: node.id, peers, isSnapshot, bytes, sentAt, answeredAt };
  }

  /** Whether the peer has answered heartbeats for an election timeout, and still does, without getting the data. */
  #isStalled({ node, ticks }: Leadership, peer: NodeId, { answeredTicks, index, lastTick }: Pending): boolean {
    if (!this.#seen.has(peer) || this.#ignoring.has(peer)) return false;
    const { electionTick, heartbeatTick } = node.options;
    const hasAnsweredLongEnough = answeredTicks * heartbeatTick >= electionTick;
    const stillAnswers = ticks - lastTick < electionTick;
    return hasAnsweredLongEnough && stillAnswers && matchOf(node, peer) < index;
  }

  #sent({ pending, ticks }: Leadership, message: Message, at: number): void {
    const data = this.#dataIn(message);
    if (data === null) return;
    const { bytes, index, isSnapshot, to } = data;
    const known = pending.get(to);
    if (known === undefined || index < known.index || isSnapshot !== known.isSnapshot) {
      pending.set(to, { index, isSnapshot, bytes, sentAt: at, answeredAt: 0, answeredTicks: 0, lastTick: ticks });
    } else if (index === known.index) {
      known.bytes = Math.min(known.bytes, bytes);
    }
  }

  /** The entries or the snapshot that a message carries, or null. */
  #dataIn(message: Message): (Pick<Pending, "bytes" | "index" | "isSnapshot"> & { readonly to: NodeId }) | null {
    if (message.type === "Append" && message.entries.length > 0) {
      return { to: message.to, index: message.prev.index + 1, bytes: payloadSize(message.entries), isSnapshot: false };
    }
    // `startNode` transfers its snapshots outside the reducer, and reports their problems itself.
    if (message.type !== "InstallSnapshot" || this.#shell !== "startHost") return null;
    return { to: message.to, index: message.snapshot.index, bytes: message.snapshot.data.length, isSnapshot: true };
  }

  /** A message that its receiver ignores has still arrived. */
  #takeArrival(receiver: NodeId, input: Message): void {
    const message = input.type === "MessageIgnored" ? input.message : input;
    if (message.type === "InstallSnapshot") this.#leaders.get(message.from)?.pending.delete(message.to);
    if (message.type !== "Append" || message.entries.length === 0) return;
    if (input.type === "MessageIgnored") this.#ignoring.add(receiver);
    else this.#ignoring.delete(receiver);

    const pending = this.#leaders.get(message.from)?.pending;
    const missing = pending?.get(message.to);
    // A later append may overtake the missing one, and is rejected.
    if (missing !== undefined && message.prev.index < missing.index) pending?.delete(message.to);
  }
}

/** Counts a response to a heartbeat, at most once per tick. */
function countAnswer({ pending, ticks }: Leadership, peer: NodeId, at: number): void {
  const missing = pending.get(peer);
  if (missing === undefined || missing.lastTick >= ticks) return;
  missing.answeredAt = at;
  missing.answeredTicks++;
  missing.lastTick = ticks;
}

/** Infinity if `peer` is no longer a member. */
function matchOf(node: Node, peer: NodeId): number {
  return node.role === "leader" ? node.own.progress[node.configuration.members.indexOf(peer)]?.match ?? Infinity : 0;
}

/** A clause about the leader's messages: `its appends with … do not reach node 2, although its heartbeats do`. */
export function describeUndelivered({ bytes, isSnapshot, peers }: Undelivered, whose: string): string {
  const what = isSnapshot
    ? `snapshots of ${many(bytes, "byte")}`
    : `appends with ${many(bytes, "byte")} of commands or more`;
  return `${whose} ${what} are sent to ${nodesInWords(peers)} but do not arrive, although its heartbeats do`;
}

/** Half of the lowest limit leaves room for the JSON around the data. */
const isLarge = ({ bytes }: Undelivered): boolean => bytes > MIN_MESSAGE_BYTES / 2;

const CAUSES: readonly Cause<Undelivered>[] = [
  {
    id: "size-limit",
    when: (facts) => possibleIf(isLarge(facts)),
    text: ({ shell }) =>
      shell === "startHost"
        ? "The network behind `send`, or a proxy in it, limits the size of messages. Set `maxMessageBytes` below that limit."
        : "The transport, or a proxy between the nodes, limits the size of messages. Raise that limit, or use smaller commands.",
  },
  {
    id: "parts-altered",
    when: (facts) => possibleIf(isLarge(facts) && facts.shell === "startHost"),
    text:
      "With `maxMessageBytes`, the network alters or drops the parts. The receiver's `onWarning` reports an altered one.",
  },
  {
    id: "slow-link",
    when: (facts) => possibleIf(isLarge(facts)),
    text: "The link is so slow that the message is still on its way.",
  },
  {
    id: "data-dropped",
    when: (facts) => possibleIf(!isLarge(facts)),
    text: ({ shell }) =>
      shell === "startHost"
        ? "The network behind `send` drops or damages the messages that carry data. Pass `receive` all their fields."
        : "The transport drops the messages that carry data.",
  },
];

export function diagnoseUndelivered(facts: Undelivered): Diagnosis {
  return diagnose(CAUSES, facts);
}
