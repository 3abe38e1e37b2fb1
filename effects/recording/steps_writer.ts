// Encodes a recorder's steps into frames. A frame is a batch of steps with a checksum. It is built in place at the end
// of the output buffer, so closing or dropping it copies nothing.
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import type { Writer } from "../wire/writer.ts";
import type { PayloadStripper } from "../wire/payload.ts";
import { beginSteps, endSteps } from "./record_codec.ts";
import type { StepChecks } from "./step_checks.ts";
import { beginFrame, endFrame } from "../wire/frame.ts";
import { writeMessage } from "../wire/message.ts";

/** Marks that no frame is open. */
const NO_FRAME = -1;

/** Appends steps to an open frame at the end of the buffer. */
export class StepsWriter {
  readonly #out: Writer;
  readonly #checks: StepChecks;
  readonly #stripper: PayloadStripper;
  #frame = NO_FRAME;
  #countAt = 0; // the offset of the step count
  /** The milliseconds between each step and the previous one. */
  #delays: number[] = [];
  /** The time of the last step. */
  #ms = 0;

  constructor(out: Writer, checks: StepChecks, stripper: PayloadStripper) {
    this.#out = out;
    this.#checks = checks;
    this.#stripper = stripper;
  }

  get isOpen(): boolean {
    return this.#frame !== NO_FRAME;
  }

  get count(): number {
    return this.#delays.length;
  }

  /** The size of the frame. */
  get bytes(): number {
    return this.#out.length - this.#frame;
  }

  /** Opens a frame after `before` steps, `ms` milliseconds into the run. */
  open(before: number, ms: number): void {
    this.#frame = beginFrame(this.#out);
    this.#countAt = beginSteps(this.#out, before, ms);
    this.#delays = [];
    this.#ms = ms;
  }

  /**
   * Adds a step taken `ms` milliseconds into the run. Throws if the message cannot be encoded; the frame must then be
   * dropped.
   */
  add(message: Message, after: Node, outbox: Outbox, ms: number): void {
    writeMessage(this.#out, this.#stripper.message(message));
    this.#out.u32(this.#checks.step(after, outbox));
    this.#delays.push(Math.max(0, ms - this.#ms));
    this.#ms = Math.max(ms, this.#ms);
  }

  /** Closes the open frame, if any. `node` is the state after its last step. */
  end(node: Node): void {
    if (!this.isOpen) return;
    const at = this.#frame;
    this.#frame = NO_FRAME;
    if (this.#delays.length === 0) return this.#out.reset(at);
    endSteps(this.#out, this.#countAt, this.#checks.hashes(node), this.#delays);
    endFrame(this.#out, at);
  }

  /** Discards the open frame and its steps. */
  drop(): void {
    if (this.isOpen) this.#out.reset(this.#frame);
    this.#frame = NO_FRAME;
  }
}
