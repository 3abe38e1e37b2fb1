// Records a node's steps to files.
//
// Each step is encoded into a buffer, which is flushed later, outside the step. A slow disk is written less often. If
// the buffer fills up, steps are dropped, and the recording resumes with a gap record and a keyframe. The node
// therefore never hasWork for its recorder.
//
// A run lasts from a start of the node to its stop, and is written to one or more segment files. A frame holds a batch
// of steps. A keyframe holds the node's whole state, from which a replay can begin.
import * as O from "fp-ts/lib/Option.js";
import { payloadSize } from "../../core/entry.ts";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import type { Recorder } from "../runtime/node/contract/settings.ts";
import { writeFormat } from "../wire/version.ts";
import { Writer } from "../wire/writer.ts";
import { isLongerThan, KeyframeWriter } from "./keyframe_writer.ts";
import { PayloadStripper } from "../wire/payload.ts";
import { VERSION } from "../base/version.ts";
import type { KeyframeCause } from "./record.ts";
import { writeEnd, writeFramed, writeGap, writeSegment } from "./record_codec.ts";
import { SegmentFiles } from "./segment_files.ts";
import { StepChecks } from "./step_checks.ts";
import { type FileRecorderOptions, type RecorderSettings, recorderSettings } from "./recorder_options.ts";
import { StepsWriter } from "./steps_writer.ts";
import { WriteSchedule } from "./write_schedule.ts";

/** At this size, a frame is closed and a flush is scheduled. */
const FLUSH_THRESHOLD_BYTES = 1 << 16;

/** How much of a long log is hashed per event loop iteration. */
const HASH_SLICE_ENTRIES = 8192;

const HASH_SLICE_BYTES = 1 << 20;

/** One sixteenth of the size limit is reserved, in case the next keyframe is larger than the last. */
const RESERVE_DIVISOR = 16;

/** After a write that takes longer than this, the recorder pauses for a multiple of its duration. */
const SLOW_WRITE_MS = 2;

const BACKOFF_FACTOR = 9;

/** The delay before retrying after a write error. */
const RETRY_MS = 5_000;

/** A stop reason is truncated to this length. */
const MAX_STOP_REASON_CHARS = 2_000;

/** The value of `#gap` while no steps are being dropped. */
const NO_GAP = -1;

/**
 * Creates a recorder that writes segment files, and locks its directory until it is closed. Throws `DiskError` if the
 * directory is unusable. Later failures are logged and leave a gap in the recording.
 */
export function fileRecorder(options: FileRecorderOptions): Recorder {
  return new FileRecorder(recorderSettings(options));
}

class FileRecorder implements Recorder {
  readonly #settings: RecorderSettings;
  readonly #files: SegmentFiles;
  readonly #out = new Writer(2 * FLUSH_THRESHOLD_BYTES);
  readonly #checks: StepChecks;
  readonly #frame: StepsWriter;
  readonly #keyframe: KeyframeWriter;
  readonly #schedule: WriteSchedule;
  /** The state after the latest step. Null outside of a run. */
  #node: Node | null = null;
  /** The clock's time at the start of the run. */
  #began = 0;
  /** The wall-clock start time of the run. */
  #date: string | undefined;
  /** When the segment was created, until its first frame has stated that. This dates the run if older files are deleted. */
  #segmentMs = Infinity;
  /** The number of the run's first segment, which identifies the run. 0 until that segment exists. */
  #run = 0;
  /** The number of steps taken in this run. */
  #steps = 0;
  /** The number of steps that have reached the file. After a write error, the gap begins here. */
  #writtenSteps = 0;
  /** The number of steps before the current gap. */
  #gap = NO_GAP;
  /** Whether a write has failed, so that the next flush must open a new segment. */
  #failed = false;
  #closed = false;

  constructor(settings: RecorderSettings) {
    this.#settings = settings;
    this.#schedule = new WriteSchedule(settings.clock, () => this.#onFlushDue());
    this.#files = new SegmentFiles(settings.disk, settings.folder, settings.logger);
    this.#checks = new StepChecks(settings.payloads);
    const stripper = new PayloadStripper(settings.payloads);
    this.#frame = new StepsWriter(this.#out, this.#checks, stripper);
    this.#keyframe = new KeyframeWriter(this.#out, stripper, settings.keyframeEvery);
    this.#files.open();
  }

  begin(node: Node, outbox: Outbox): void {
    this.#closed = false;
    this.#failed = false;
    this.#gap = NO_GAP;
    this.#run = 0;
    this.#steps = 0;
    this.#writtenSteps = 0;
    this.#node = node;
    this.#keyframe.abandon();
    this.#frame.drop();
    this.#schedule.resume();
    this.#out.reset();
    this.#began = this.#settings.clock.now();
    this.#date = this.#settings.wall?.();
    this.#attempt(() => {
      this.#files.open();
      this.#beginSegment(node, "start", startupAppliedIndex(outbox));
    });
    this.#flushSoon();
  }

  folded(message: Message, after: Node, outbox: Outbox): void {
    const before = this.#node;
    if (before === null) return;
    this.#node = after;
    this.#steps++;
    if (this.#gap !== NO_GAP) return;
    const out = this.#out;
    if (out.length + this.#payloadOf(message) > this.#settings.bufferBytes) {
      return this.#dropSteps(before, "The buffer is full");
    }
    const ms = Math.round(this.#settings.clock.now() - this.#began);
    if (!this.#frame.isOpen) this.#openFrame(ms);
    try {
      this.#frame.add(message, after, outbox, ms);
    } catch (error) {
      return this.#dropFrame(String(error));
    }
    if (this.#frame.count >= this.#settings.hashEvery || this.#frame.bytes >= FLUSH_THRESHOLD_BYTES) {
      this.#frame.end(after);
    }
    if (out.length >= FLUSH_THRESHOLD_BYTES) this.#flushSoon();
  }

  async close(why?: string): Promise<void> {
    if (this.#closed) return;
    do {
      this.#schedule.resume(); // the node has stopped, so writes can no longer delay it
      this.#flush();
      await new Promise<void>((resolve) => this.#settings.clock.soon(resolve));
    } while (this.#unfinished());
    this.#closed = true;
    this.#schedule.cancel();
    if (this.#node !== null && !this.#failed) {
      this.#attempt(() => {
        writeFramed(
          this.#out,
          () => writeEnd(this.#out, { before: this.#steps, why: why?.slice(0, MAX_STOP_REASON_CHARS) }),
        );
        this.#write();
      });
    }
    this.#node = null;
    this.#files.close();
  }

  /** Whether anything besides the end record remains to be written. */
  #unfinished(): boolean {
    const hasWork = this.#frame.isOpen || this.#gap !== NO_GAP || this.#keyframe.isUnfinished;
    return this.#node !== null && !this.#failed && hasWork;
  }

  /** Flushes the buffer and does one slice of keyframe or hashing work. */
  #flush(): void {
    const node = this.#node;
    if (node === null || this.#closed) return;
    const { clock } = this.#settings;
    const now = clock.now();
    if (this.#schedule.isPaused(now)) return;
    if (this.#failed && this.#isTooLong(node)) return this.#schedule.pause(RETRY_MS);
    this.#attempt(() => this.#failed ? this.#reopen(node) : this.#writeAndAdvance(node));
    const took = clock.now() - now;
    if (took > SLOW_WRITE_MS) this.#schedule.pause(BACKOFF_FACTOR * took);
  }

  #writeAndAdvance(node: Node): void {
    this.#frame.end(node);
    this.#write();
    if (this.#gap !== NO_GAP) this.#resume(node);
    this.#doBackgroundWork(node);
    this.#write();
    this.#makeRoom();
  }

  /** Does one slice of the most urgent long task, so that none of them blocks the event loop. */
  #doBackgroundWork(node: Node): void {
    if (!this.#checks.complete) this.#checks.advance(HASH_SLICE_ENTRIES, HASH_SLICE_BYTES);
    else if (this.#keyframe.isUnfinished) this.#advanceKeyframe();
    else if (this.#files.length >= this.#largestSegment()) this.#rotate(node);
    else if (this.#keyframe.isDue(this.#steps)) this.#beginKeyframe(node, "interval");
  }

  /** The payload bytes that a message adds to the buffer. Its other fields are negligible. */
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
    this.#frame.open(this.#steps - 1, Math.min(ms, this.#segmentMs));
    this.#segmentMs = Infinity;
    this.#flushAfter(this.#settings.flushMs);
  }

  /** Drops the open frame after an encoding error, which leaves the hash chains in an unknown state. */
  #dropFrame(why: string): void {
    const first = this.#steps - 1 - this.#frame.count;
    this.#frame.drop();
    this.#beginGap(first, why);
  }

  /** Drops the latest step and all further steps until the buffer is flushed. */
  #dropSteps(before: Node, why: string): void {
    this.#frame.end(before);
    this.#beginGap(this.#steps - 1, why);
  }

  #beginGap(before: number, why: string): void {
    this.#gap = before;
    this.#keyframe.abandon();
    this.#settings.logger.log("warn", "The recorder is dropping steps", { step: this.#steps, why });
    this.#flushSoon();
  }

  /** Ends a gap once the buffer is empty. */
  #resume(node: Node): void {
    const before = this.#gap;
    this.#gap = NO_GAP;
    writeFramed(this.#out, () => writeGap(this.#out, { before, steps: this.#steps - before }));
    this.#checks.begin(node);
    this.#beginKeyframe(node, "gap");
  }

  /** A segment begins with a keyframe, which must not take more than half of it. */
  #largestSegment(): number {
    return Math.max(this.#settings.segmentBytes, 2 * this.#keyframe.bytes);
  }

  /** Deletes an old segment if the current one lacks room to reach its full size. Returns whether it did. */
  #makeRoom(): boolean {
    const { maxBytes, segmentBytes } = this.#settings;
    if (maxBytes === Infinity) return false;
    const growth = this.#largestSegment() - this.#files.length;
    return this.#files.prune(maxBytes - Math.max(segmentBytes, growth, maxBytes / RESERVE_DIVISOR));
  }

  #rotate(node: Node): void {
    this.#write();
    this.#files.end();
    this.#makeRoom();
    this.#beginSegment(node, "segment");
  }

  /** Recovers from a write error with a new segment that starts with a gap record. */
  #reopen(node: Node): void {
    this.#files.open();
    this.#out.reset();
    this.#openSegment(node, this.#gap);
    this.#failed = false;
    this.#resume(node);
    this.#write();
    this.#settings.logger.log("info", "The recorder resumed");
  }

  #beginSegment(node: Node, cause: KeyframeCause, applies: number = 0): void {
    this.#openSegment(node, this.#steps);
    if (cause === "start") {
      this.#checks.begin(node);
      while (this.#makeRoom()); // blocking is harmless before the node serves requests
    }
    this.#checks.advance(HASH_SLICE_ENTRIES, HASH_SLICE_BYTES);
    this.#beginKeyframe(node, cause, applies);
    this.#write();
  }

  /** Creates the next file, and writes its header. `before` is the number of steps that precede it. */
  #openSegment(node: Node, before: number): void {
    const { cluster, payloads, wall } = this.#settings;
    const isFirstOfRun = this.#run === 0;
    const found = isFirstOfRun ? O.toUndefined(this.#files.found()) : undefined;
    const began = isFirstOfRun ? this.#date : wall?.();
    this.#segmentMs = isFirstOfRun ? Infinity : Math.round(this.#settings.clock.now() - this.#began);
    const sequence = this.#files.begin();
    if (isFirstOfRun) this.#run = sequence;
    writeFormat(this.#out, "recording");
    writeFramed(this.#out, () =>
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

  /** `applies` is the index up to which a starting node applies its log again. */
  #beginKeyframe(node: Node, cause: KeyframeCause, applies: number = 0): void {
    if (this.#isTooLong(node)) throw new Error("The Raft log exceeds the recording's size limit");
    this.#keyframe.begin({ cause, before: this.#steps, node, applies });
    this.#checks.restart();
    if (this.#checks.complete || !this.#keyframe.isUnfinished) this.#advanceKeyframe();
  }

  #advanceKeyframe(): void {
    this.#keyframe.advance();
    if (!this.#keyframe.isUnfinished) this.#makeRoom(); // the keyframe used up space
  }

  /** Whether the log has more bytes than a keyframe may have. */
  #isTooLong({ log }: Node): boolean {
    const { maxLogBytes, payloads } = this.#settings;
    return maxLogBytes !== Infinity && payloads === "full" && isLongerThan(maxLogBytes, log);
  }

  #write(): void {
    const { length } = this.#out;
    if (length === 0) return;
    this.#files.append(this.#out.view());
    this.#out.reset();
    this.#keyframe.written(length);
    this.#writtenSteps = this.#gap === NO_GAP ? this.#steps : this.#gap;
  }

  /** Runs `work`. After an error, nothing is recorded until a new segment is opened. */
  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#files.abandon();
      this.#frame.drop();
      this.#out.reset();
      this.#keyframe.abandon();
      this.#gap = this.#writtenSteps;
      this.#failed = true;
      this.#schedule.pause(RETRY_MS);
      this.#settings.logger.log("error", "The recorder cannot write", { error: String(error) });
    }
  }

  #flushSoon(): void {
    if (!this.#closed && this.#node !== null) this.#schedule.soon();
  }

  #flushAfter(ms: number): void {
    if (!this.#closed) this.#schedule.after(ms);
  }

  #onFlushDue(): void {
    this.#flush();
    const hasWork = this.#failed || this.#frame.isOpen || this.#out.length > 0 || this.#gap !== NO_GAP;
    if (hasWork || this.#keyframe.isUnfinished || !this.#checks.complete) this.#flushSoon();
  }
}

/** The last index that a startup outbox applies, or 0. */
function startupAppliedIndex(outbox: Outbox): number {
  for (const effect of outbox) if (effect.type === "Apply") return effect.entries[effect.entries.length - 1].index;
  return 0;
}
