// Batches steps into frames.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { beginFrame, endFrame } from "../../runtime/wire/frame.ts";
import { writeMessage } from "../../runtime/wire/message.ts";
import type { Writer } from "../../runtime/wire/writer.ts";
import type { PayloadStripper } from "./payload.ts";
import { beginSteps, endSteps } from "./record_codec.ts";
import type { StepChecks } from "./step_checks.ts";

/** Marks that no frame is open. */
const NO_FRAME = -1;

/** Appends steps to an open frame at the end of the buffer. */
export class StepsWriter {
  readonly #out: Writer;
  readonly #checks: StepChecks;
  readonly #notes: PayloadStripper;
  #frame = NO_FRAME;
  #countAt = 0; // the offset of the step count
  /** The milliseconds between each step and the previous one. */
  #waits: number[] = [];
  /** The time of the last step. */
  #ms = 0;

  constructor(out: Writer, checks: StepChecks, notes: PayloadStripper) {
    this.#out = out;
    this.#checks = checks;
    this.#notes = notes;
  }

  get isOpen(): boolean {
    return this.#frame !== NO_FRAME;
  }

  /** The number of steps in the frame. */
  get count(): number {
    return this.#waits.length;
  }

  /** The size of the frame. */
  get bytes(): number {
    return this.#out.length - this.#frame;
  }

  /** Opens a frame after `before` steps, `ms` milliseconds into the run. */
  open(before: number, ms: number): void {
    this.#frame = beginFrame(this.#out);
    this.#countAt = beginSteps(this.#out, before, ms);
    this.#waits = [];
    this.#ms = ms;
  }

  /**
   * Adds a step taken `ms` milliseconds into the run. Throws if the message cannot be encoded; the frame must then be
   * dropped.
   */
  add(message: Message, after: Node, outbox: Outbox, ms: number): void {
    writeMessage(this.#out, this.#notes.message(message));
    this.#out.u32(this.#checks.step(after, outbox));
    this.#waits.push(Math.max(0, ms - this.#ms));
    this.#ms = Math.max(ms, this.#ms);
  }

  /** Closes the open frame, if any. `node` is the state after its last step. */
  end(node: Node): void {
    if (!this.isOpen) return;
    const at = this.#frame;
    this.#frame = NO_FRAME;
    if (this.#waits.length === 0) return this.#out.reset(at);
    endSteps(this.#out, this.#countAt, this.#checks.hashes(node), this.#waits);
    endFrame(this.#out, at);
  }

  /** Discards the open frame and its steps. */
  drop(): void {
    if (this.isOpen) this.#out.reset(this.#frame);
    this.#frame = NO_FRAME;
  }
}
