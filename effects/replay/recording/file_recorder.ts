/**
 * Records a node into files.
 *
 * Each step is encoded into a buffer at once; a while later, outside of the step, the buffer is written. A disk that
 * is slow is written to less often, and when the buffer is full, steps are left out: the recording says so, and goes on with
 * a keyframe. So the node never waits for its recorder, and no iteration of the event loop takes long.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { payloadSize } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Recorder } from "../../runtime/node/recorder.ts";
import { writeFormat } from "../../runtime/wire/version.ts";
import { Writer } from "../../runtime/wire/writer.ts";
import { isLongerThan, KeyframeWriter } from "./keyframe_writer.ts";
import { Notes } from "./payload.ts";
import { VERSION } from "../../runtime/version.ts";
import type { KeyframeCause } from "./record.ts";
import { inFrame, writeEnd, writeGap, writeSegment } from "./record_codec.ts";
import { SegmentFiles } from "./segment_files.ts";
import { StepChecks } from "./step_checks.ts";
import { StepsWriter } from "./steps_writer.ts";
import { WriteSchedule } from "./write_schedule.ts";
import { type FileRecorderOptions, type RecorderSettings, recorderSettings } from "./recorder_options.ts";

/** From so many bytes on a frame ends, and what was recorded is written soon. */
const BLOCK = 1 << 16;

/** What is summed up of a long log in one iteration of the event loop. */
const SUM_ENTRIES = 8192;

const SUM_BYTES = 1 << 20;

/** This part of all bytes stays free for a keyframe that is larger than the last one, until it is known how large. */
const SPARE = 16;

/** A write that took longer, in milliseconds, was slow: the next one waits so many times as long. */
const SLOW_MS = 2;

const REST = 9;

/** So many milliseconds after a failure the recorder tries again. */
const RETRY_MS = 5_000;

/** So many characters are kept of why a node stopped: more than any reason has. */
const LONGEST_WHY = 2_000;

/** There is no gap. */
const NONE = -1;

/**
 * A recorder that writes files; the folder is locked until it is closed. Throws `DiskError` if the folder cannot be used;
 * later failures are logged and leave a gap in the recording.
 */
export function fileRecorder(options: FileRecorderOptions): Recorder {
  return new FileRecorder(recorderSettings(options));
}

class FileRecorder implements Recorder {
  readonly #settings: RecorderSettings;
  readonly #files: SegmentFiles;
  readonly #out = new Writer(2 * BLOCK);
  readonly #checks: StepChecks;
  readonly #frame: StepsWriter;
  readonly #keyframe: KeyframeWriter;
  readonly #schedule: WriteSchedule;
  #node: Node | null = null;
  #began = 0;
  /** The time of day at which the run began. */
  #date: string | undefined;
  #run = 0;
  /** Steps of the run: all, and those that are written. */
  #steps = 0;
  #writtenSteps = 0;
  /** The number of steps before those that are left out. */
  #gap = NONE;
  #failed = false;
  #closed = false;

  constructor(settings: RecorderSettings) {
    this.#settings = settings;
    this.#schedule = new WriteSchedule(settings.clock, () => this.#pumped());
    this.#files = new SegmentFiles(settings.disk, settings.folder, settings.logger);
    this.#checks = new StepChecks(settings.payloads);
    const notes = new Notes(settings.payloads);
    this.#frame = new StepsWriter(this.#out, this.#checks, notes);
    this.#keyframe = new KeyframeWriter(this.#out, notes, settings.keyframeEvery);
    this.#files.open();
  }

  begin(node: Node, outbox: Outbox): void {
    this.#closed = false;
    this.#failed = false;
    this.#gap = NONE;
    this.#run = 0;
    this.#steps = 0;
    this.#writtenSteps = 0;
    this.#node = node;
    this.#keyframe.giveUp();
    this.#frame.drop();
    this.#schedule.rested();
    this.#out.reset();
    this.#began = this.#settings.clock.now();
    this.#date = this.#settings.wall?.();
    this.#attempt(() => {
      this.#files.open();
      this.#beginSegment(node, "start", appliedBy(outbox));
    });
    this.#pumpSoon();
  }

  folded(message: Message, after: Node, outbox: Outbox): void {
    const before = this.#node;
    if (before === null) return;
    this.#node = after;
    this.#steps++;
    if (this.#gap !== NONE) return;
    const out = this.#out;
    if (out.length + this.#payloadOf(message) > this.#settings.bufferBytes) {
      return this.#leaveOut(before, "The buffer is full");
    }
    const ms = Math.round(this.#settings.clock.now() - this.#began);
    if (!this.#frame.isOpen) this.#openFrame(ms);
    try {
      this.#frame.add(message, after, outbox, ms);
    } catch (error) {
      return this.#leaveOutFrame(String(error));
    }
    if (this.#frame.count >= this.#settings.hashEvery || this.#frame.bytes >= BLOCK) this.#frame.end(after);
    if (out.length >= BLOCK) this.#pumpSoon();
  }

  async close(why?: string): Promise<void> {
    if (this.#closed) return;
    do {
      this.#schedule.rested(); // nobody waits for the node any more
      this.#pump();
      await new Promise<void>((resolve) => this.#settings.clock.soon(resolve));
    } while (this.#unfinished());
    this.#closed = true;
    this.#schedule.cancel();
    if (this.#node !== null && !this.#failed) {
      this.#attempt(() => {
        inFrame(this.#out, () => writeEnd(this.#out, { before: this.#steps, why: why?.slice(0, LONGEST_WHY) }));
        this.#write();
      });
    }
    this.#node = null;
    this.#files.close();
  }

  /** There is more than the end to write, and the disk takes it. */
  #unfinished(): boolean {
    const waits = this.#frame.isOpen || this.#gap !== NONE || this.#keyframe.isUnfinished;
    return this.#node !== null && !this.#failed && waits;
  }

  /** Writes what waits, and one slice of whatever takes longer. */
  #pump(): void {
    const node = this.#node;
    if (node === null || this.#closed) return;
    const { clock } = this.#settings;
    const now = clock.now();
    if (this.#schedule.rests(now)) return;
    if (this.#failed && this.#isTooLong(node)) return this.#schedule.rest(RETRY_MS);
    this.#attempt(() => {
      if (this.#failed) return this.#beginAgain(node);
      this.#frame.end(node);
      this.#write();
      if (this.#gap !== NONE) this.#resume(node);
      if (!this.#checks.complete) this.#checks.advance(SUM_ENTRIES, SUM_BYTES);
      else if (this.#keyframe.isUnfinished) this.#advanceKeyframe();
      else if (this.#files.length >= this.#largestSegment()) this.#rotate(node);
      else if (this.#keyframe.isDue(this.#steps)) this.#beginKeyframe(node, "interval", 0);
      this.#write();
      this.#makeRoom();
    });
    const took = clock.now() - now;
    if (took > SLOW_MS) this.#schedule.rest(REST * took);
  }

  /** Bytes of payload that a message adds to the buffer; whatever else it carries is short. */
  #payloadOf(message: Message): number {
    if (this.#settings.payloads !== "full") return 0;
    switch (message.type) {
      case "Append":
      case "Propose":
      case "ForwardedPropose":
        return payloadSize(message.entries);
      default: // no other message has entries
        return 0;
    }
  }

  #openFrame(ms: number): void {
    this.#frame.open(this.#steps - 1, ms);
    this.#pumpAfter(this.#settings.flushMs);
  }

  /** The last step cannot be written. How far the chains of hashes came is not known, so that all of its frame goes. */
  #leaveOutFrame(why: string): void {
    const first = this.#steps - 1 - this.#frame.count;
    this.#frame.drop();
    this.#beginGap(first, why);
  }

  /** The last step is left out, and so is what follows until the buffer is empty. */
  #leaveOut(before: Node, why: string): void {
    this.#frame.end(before);
    this.#beginGap(this.#steps - 1, why);
  }

  #beginGap(before: number, why: string): void {
    this.#gap = before;
    this.#keyframe.giveUp();
    this.#settings.logger.log("warn", "The recorder leaves out steps", { step: this.#steps, why });
    this.#pumpSoon();
  }

  /** The buffer is empty: the recording goes on from here. */
  #resume(node: Node): void {
    const before = this.#gap;
    this.#gap = NONE;
    inFrame(this.#out, () => writeGap(this.#out, { before, steps: this.#steps - before }));
    this.#checks.begin(node);
    this.#beginKeyframe(node, "gap", 0);
  }

  /** A segment begins with a keyframe, which must not take more than half of it. */
  #largestSegment(): number {
    return Math.max(this.#settings.segmentBytes, 2 * this.#keyframe.bytes);
  }

  /** Removes an old segment if the growing one could not become as large as it may; whether it did. */
  #makeRoom(): boolean {
    const { mostBytes, segmentBytes } = this.#settings;
    if (mostBytes === Infinity) return false;
    const growth = this.#largestSegment() - this.#files.length;
    return this.#files.prune(mostBytes - Math.max(segmentBytes, growth, mostBytes / SPARE));
  }

  #rotate(node: Node): void {
    this.#write();
    this.#files.end();
    this.#makeRoom();
    this.#beginSegment(node, "segment", 0);
  }

  /** After a failure: another file, which begins with the gap. */
  #beginAgain(node: Node): void {
    this.#files.open();
    this.#out.reset();
    this.#segment(node, this.#gap);
    this.#failed = false;
    this.#resume(node);
    this.#write();
    this.#settings.logger.log("info", "The recorder goes on");
  }

  #beginSegment(node: Node, cause: KeyframeCause, applies: number): void {
    this.#segment(node, this.#steps);
    if (cause === "start") {
      this.#checks.begin(node);
      while (this.#makeRoom()); // nobody waits for this node yet
    }
    this.#checks.advance(SUM_ENTRIES, SUM_BYTES);
    this.#beginKeyframe(node, cause, applies);
    this.#write();
  }

  #segment(node: Node, before: number): void {
    const { cluster, payloads, wall } = this.#settings;
    const found = this.#run === 0 ? O.toUndefined(this.#files.found()) : undefined;
    const began = this.#run === 0 ? this.#date : wall?.();
    const sequence = this.#files.begin();
    if (this.#run === 0) this.#run = sequence;
    writeFormat(this.#out, "recording");
    inFrame(this.#out, () =>
      writeSegment(this.#out, {
        sequence,
        run: this.#run,
        before,
        node: node.id,
        payloads,
        cluster: O.fromNullable(cluster),
        program: VERSION,
        began: O.fromNullable(began),
        found,
      }));
  }

  #beginKeyframe(node: Node, cause: KeyframeCause, applies: number): void {
    if (this.#isTooLong(node)) throw new Error("The log is too long for the size that the recording may have");
    this.#keyframe.begin({ cause, before: this.#steps, node, applies });
    this.#checks.restart();
    if (this.#checks.complete || !this.#keyframe.isUnfinished) this.#advanceKeyframe();
  }

  #advanceKeyframe(): void {
    this.#keyframe.advance();
    if (!this.#keyframe.isUnfinished) this.#makeRoom(); // it has taken some
  }

  /** Whether the log has more bytes than a keyframe may have. */
  #isTooLong({ log }: Node): boolean {
    const { mostLogBytes, payloads } = this.#settings;
    return mostLogBytes !== Infinity && payloads === "full" && isLongerThan(mostLogBytes, log);
  }

  #write(): void {
    const { length } = this.#out;
    if (length === 0) return;
    this.#files.append(this.#out.view());
    this.#out.reset();
    this.#keyframe.written(length);
    this.#writtenSteps = this.#gap === NONE ? this.#steps : this.#gap;
  }

  /** Does what may fail; after a failure nothing is recorded until the recorder has begun another file. */
  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#files.giveUp();
      this.#frame.drop();
      this.#out.reset();
      this.#keyframe.giveUp();
      this.#gap = this.#writtenSteps;
      this.#failed = true;
      this.#schedule.rest(RETRY_MS);
      this.#settings.logger.log("error", "The recorder cannot write", { error: String(error) });
    }
  }

  #pumpSoon(): void {
    if (!this.#closed && this.#node !== null) this.#schedule.soon();
  }

  #pumpAfter(ms: number): void {
    if (!this.#closed) this.#schedule.after(ms);
  }

  #pumped(): void {
    this.#pump();
    const waits = this.#failed || this.#frame.isOpen || this.#out.length > 0 || this.#gap !== NONE;
    if (waits || this.#keyframe.isUnfinished || !this.#checks.complete) this.#pumpSoon();
  }
}

/** Up to where the outbox of a start applies the log. */
function appliedBy(outbox: Outbox): number {
  for (const effect of outbox) if (effect.type === "Apply") return effect.entries[effect.entries.length - 1].index;
  return 0;
}
