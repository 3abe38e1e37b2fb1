// A block stores consecutive steps of one node as an initial state plus encoded messages. Later states and outboxes are
// recomputed on demand.
import type { Bytes } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import { type Payloads, PayloadStripper, withPlaceholders } from "../../wire/payload.ts";
import { readMessage, writeMessage } from "../../wire/message.ts";
import { Reader } from "../../wire/reader.ts";
import { WireError } from "../../wire/wire_error.ts";
import { Writer } from "../../wire/writer.ts";

export interface Block {
  /** The zero-based position of the first step in the node's track. */
  readonly first: number;
  readonly length: number;
  /** The state before the first step. */
  readonly node: Node;
  /** Whether that state replaces the result of the previous step, although the run continues. */
  readonly isJump?: boolean;
  readonly bytes: Bytes;
  /** How much of each payload is stored. */
  readonly payloads: Payloads;
  /** Invalid messages that the wire format cannot encode, by position in the block. */
  readonly unencodable: ReadonlyMap<number, Message> | null;
}

const NO_BLOCK_YET = -1;

/** Packs messages into blocks. */
export class BlockWriter {
  readonly #writer = new Writer(1 << 14);
  #stripper = new PayloadStripper("full");
  #payloads: Payloads = "full";
  #first = NO_BLOCK_YET;
  #length = 0;
  #node: Node | null = null;
  #unencodable: Map<number, Message> | null = null;

  /** The number of messages in the current block. */
  get length(): number {
    return this.#length;
  }

  /** Begins a block whose first step is at `first`, in the state `node`. */
  begin(first: number, node: Node, payloads: Payloads): void {
    if (payloads !== this.#payloads) this.#stripper = new PayloadStripper(payloads);
    this.#payloads = payloads;
    this.#first = first;
    this.#node = node;
    this.#length = 0;
    this.#unencodable = null;
    this.#writer.reset();
  }

  add(message: Message): void {
    const at = this.#writer.length;
    try {
      writeMessage(this.#writer, this.#stripper.message(message));
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#writer.reset(at);
      this.#unencodable ??= new Map();
      this.#unencodable.set(this.#length, message);
    }
    this.#length++;
  }

  /** Finishes the current block. Returns null if it is empty. */
  end(): Block | null {
    const node = this.#node;
    if (node === null || this.#length === 0) return null;
    this.#node = null;
    const first = this.#first;
    const length = this.#length;
    const payloads = this.#payloads;
    const unencodable = this.#unencodable;
    this.#length = 0;
    return { first, length, node, bytes: this.#writer.copy(), payloads, unencodable };
  }
}

/** Replays a block lazily, up to the requested step. */
export class BlockReplayer {
  readonly #reader: Reader;
  readonly #messages: Message[] = [];
  readonly #steps: Step[] = [];
  readonly #step: (node: Node, message: Message) => Step;

  constructor(readonly block: Block, step: (node: Node, message: Message) => Step) {
    this.#step = step;
    this.#reader = new Reader(block.bytes);
  }

  message(at: number): Message {
    const { block } = this;
    for (let next = this.#messages.length; next <= at; next++) {
      const unencodable = block.unencodable?.get(next);
      this.#messages.push(unencodable ?? withPlaceholders(readMessage(this.#reader), block.payloads, this.#reader));
    }
    return this.#messages[at];
  }

  /** The state before the step at position `at`. */
  before(at: number): Node {
    return at === 0 ? this.block.node : this.#stepAt(at - 1)[0];
  }

  /** The state after the step at position `at`. */
  after(at: number): Node {
    return this.#stepAt(at)[0];
  }

  outbox(at: number): Outbox {
    return this.#stepAt(at)[1];
  }

  #stepAt(at: number): Step {
    const steps = this.#steps;
    for (let next = steps.length; next <= at; next++) {
      steps.push(this.#step(next === 0 ? this.block.node : steps[next - 1][0], this.message(next)));
    }
    return steps[at];
  }
}
