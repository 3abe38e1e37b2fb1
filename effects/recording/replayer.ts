// Replays the recording of one node: runs its messages through the reducer, and compares each outcome with the recorded
// hashes. Also runs in browsers.
//
// A replay starts from a keyframe, whose log arrives in pieces between later steps. Those steps are buffered until the
// log is complete. Further keyframes are only compared with the replayed state, unless a gap has discarded that state.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import { type Step, step } from "../../core/step.ts";
import { type Hash, sameHash } from "../wire/hash.ts";
import { Keyframe } from "./keyframe.ts";
import type { CutRecord, Place, PlacedRecord, SegmentRecord, StepsRecord } from "./record.ts";
import { stateHash } from "./state_hash.ts";
import { StepChecks } from "./step_checks.ts";
import { countState, countStep, emptySummary, type RunSummary } from "../describe/run_summary.ts";
import type { CutEnd, Difference, Watch } from "./replayed.ts";
import type { Option } from "fp-ts/lib/Option.js";

/** Options for a replay. */
export interface ReplayOptions {
  /** The reducer to use. Default: the core's `step`. */
  readonly step?: ((node: Node, message: Message) => Step) | undefined;
  /** Compare each step with the recorded hashes. Default: true. */
  readonly verify?: boolean;
  /** Callbacks for each start and step. */
  readonly watch?: Watch;
}

/** Steps that are buffered until their keyframe's log is complete. */
interface BufferedSteps {
  readonly steps: StepsRecord;
  readonly place: Place;
}

/** A keyframe whose log is still arriving. */
interface PendingKeyframe {
  readonly keyframe: Keyframe;
  readonly place: Place;
  /**
   * The hash of the replayed state at the keyframe's step, to compare once the log is complete. It is none if nothing is
   * to be compared, and null if there is no replayed state, so that the replay starts from this keyframe.
   */
  readonly replayedHash: Option<Hash> | null;
}

/** Replays the recording of one node, record by record. */
export class Replayer {
  /** Statistics of the steps replayed so far. */
  readonly summary: RunSummary = emptySummary();
  /** The first divergence of each run. The rest of such a run is skipped. */
  readonly differences: Difference[] = [];
  /** The runs that lack an end record. */
  readonly cuts: CutEnd[] = [];
  readonly #step: (node: Node, message: Message) => Step;
  readonly #watch: Watch;
  readonly #verify: boolean;
  #segment: SegmentRecord | null = null;
  /** Whether the current run is still open. */
  #running = false;
  #checks = new StepChecks("full");
  /** The replayed state, once a keyframe has provided it. */
  #node: Node | null = null;
  #pending: PendingKeyframe | null = null;
  #buffered: BufferedSteps[] = [];
  #hasDiverged = false;

  /** Creates a replayer for one node's recording. */
  constructor(options: ReplayOptions = {}) {
    this.#step = options.step ?? step;
    this.#watch = options.watch ?? {};
    this.#verify = options.verify ?? true;
  }

  /** Replays the next record. */
  take({ record, place }: PlacedRecord): void {
    switch (record.type) {
      case "Segment":
        return this.#beginSegment(record);
      case "Keyframe":
        this.#pending = { keyframe: new Keyframe(record), place, replayedHash: this.#hashAtKeyframe() };
        return this.#completeKeyframe();
      case "Entries":
        this.#pending?.keyframe.add(record);
        return this.#completeKeyframe();
      case "Steps":
        if (this.#hasDiverged) return;
        if (this.#node === null) this.#buffered.push({ steps: record, place });
        else this.#replay(record, place);
        return;
      case "Gap":
        if (record.steps > 0) this.summary.gaps++; // a zero-step gap only replaces the state
        this.summary.leftOut += record.steps;
        return this.#discardState();
      case "Cut":
        this.summary.cut++;
        this.cuts.push(this.#cutEnd(record, place));
        this.#running = false;
        return this.#discardState();
      case "End":
        this.#running = false;
        return this.#discardState();
    }
  }

  #beginSegment(segment: SegmentRecord): void {
    const last = this.#segment;
    this.#segment = segment;
    this.#running = true;
    this.summary.nodes.add(segment.node);
    if (last?.run === segment.run && segment.missing === undefined) return;
    if (last?.run !== segment.run) this.summary.runs++;
    this.#hasDiverged = false;
    this.#checks = new StepChecks(segment.payloads);
    this.#discardState();
  }

  #cutEnd({ before, bytes, whole = false }: CutRecord, place: Place): CutEnd {
    return { run: this.#running ? this.#segment?.run ?? 0 : 0, steps: before, bytes, whole, place };
  }

  /** Discards the state until the next keyframe. */
  #discardState(): void {
    for (const { steps } of this.#buffered) this.summary.unreachable += steps.messages.length;
    this.#node = null;
    this.#pending = null;
    this.#buffered = [];
  }

  /** Returns the `replayedHash` of a keyframe, and restarts the running hashes, as the recorder does at a keyframe. */
  #hashAtKeyframe(): Option<Hash> | null {
    if (this.#node === null || this.#hasDiverged) return null;
    if (!this.#verify) return O.none;
    const { state } = this.#checks.hashes(this.#node);
    this.#checks.restart();
    return state;
  }

  /** Once the pending keyframe's log is complete, compares the keyframe with the replayed state, or starts from it. */
  #completeKeyframe(): void {
    if (this.#pending === null || !this.#pending.keyframe.complete) return;
    const { keyframe, place, replayedHash } = this.#pending;
    this.#pending = null;
    if (replayedHash === null) {
      if (!this.#hasDiverged) this.#begin(keyframe, place);
    } else if (O.isSome(replayedHash)) {
      this.#compareKeyframe(keyframe, replayedHash.value, place);
    }
  }

  #compareKeyframe(keyframe: Keyframe, replayedHash: Hash, place: Place): void {
    if (sameHash(replayedHash, stateHash(keyframe.node(), this.#segment?.payloads ?? "full"))) return;
    const { before } = keyframe.record;
    const details = `the state after step ${before} does not match the keyframe`;
    this.#reportDifference({ step: before, message: null, what: "keyframe", details, place });
  }

  #begin(keyframe: Keyframe, place: Place): void {
    const node = keyframe.node();
    const { applies, before } = keyframe.record;
    this.#node = node;
    if (this.#verify) {
      this.#checks.begin(node);
      this.#checks.advance();
    }
    countState(this.summary, node);
    const outbox = startOutbox(node, applies);
    this.#watch.started?.({ run: this.#segment?.run ?? 0, before, node, outbox, place });
    const waiting = this.#buffered;
    this.#buffered = [];
    for (const buffered of waiting) this.#replay(buffered.steps, buffered.place);
  }

  #replay(steps: StepsRecord, place: Place): void {
    const { checks, messages, times } = steps;
    for (let i = 0; i < messages.length && !this.#hasDiverged; i++) {
      const number = steps.before + i + 1;
      const check = this.#replayStep(messages[i], number, times?.[i] ?? steps.ms, place);
      if (!this.#verify || this.#hasDiverged || check === checks[i]) continue;
      const what = partsThatDiffer(check, checks[i]);
      const details = `the ${what} differs from the recording`;
      this.#reportDifference({ step: number, message: messages[i].type, what, details, place });
    }
    if (this.#verify && !this.#hasDiverged) this.#compareHashes(steps, place);
  }

  /** Replays a step and returns its checksum. */
  #replayStep(message: Message, number: number, ms: number, place: Place): number {
    const before = this.#node;
    if (before === null) return NO_CHECKSUM;
    let outcome: Step;
    let check: number;
    try {
      outcome = this.#step(before, message);
      check = this.#verify ? this.#checks.step(outcome[0], outcome[1]) : NO_CHECKSUM;
    } catch (error) {
      this.#reportDifference({ step: number, message: message.type, what: "error", details: String(error), place });
      return NO_CHECKSUM;
    }
    const [after, outbox] = outcome;
    this.#node = after;
    countStep(this.summary, before, message, after, outbox);
    const { stepped } = this.#watch;
    if (stepped !== undefined) {
      stepped({ run: this.#segment?.run ?? 0, number, ms, before, message, after, outbox, place });
    }
    return check;
  }

  /** Catches a divergence that the per-step checksums missed. The exact step is then unknown. */
  #compareHashes({ before, messages, hashes }: StepsRecord, place: Place): void {
    if (this.#node === null || messages.length === 0) return;
    const got = this.#checks.hashes(this.#node);
    const outbox = !sameHash(got.outboxes, hashes.outboxes);
    const stateKnown = O.isSome(got.state) && O.isSome(hashes.state);
    const state = !sameHash(got.states, hashes.states) ||
      (stateKnown && !sameHash(got.state.value, hashes.state.value));
    if (!outbox && !state) return;
    const last = before + messages.length;
    const what = nameParts({ outbox, state });
    const details = `the ${what} differs from the recording in one of the steps ${before + 1} to ${last}`;
    this.#reportDifference({ step: before + 1, message: messages[0].type, what, details, place });
  }

  #reportDifference(difference: Omit<Difference, "node" | "run">): void {
    this.#hasDiverged = true;
    const { run = 0, node = 0 } = this.#segment ?? {};
    this.differences.push({ run, node, ...difference });
  }
}

/** A step's checksum has 16 bits for the state, and then 16 for the outbox. */
function partsThatDiffer(check: number, recorded: number): Difference["what"] {
  return nameParts({ outbox: (check & 0xffff) !== (recorded & 0xffff), state: (check >>> 16) !== (recorded >>> 16) });
}

function nameParts({ outbox, state }: { readonly outbox: boolean; readonly state: boolean }): Difference["what"] {
  if (outbox && state) return "outbox and state";
  return outbox ? "outbox" : "state";
}

/** Never equals a checksum. */
const NO_CHECKSUM = -1;

/** The startup outbox that applies the log up to index `applies`. */
function startOutbox({ applied, log }: Node, applies: number): Outbox {
  return applies > applied ? [{ type: "Apply", entries: log.slice(applied + 1, applies) }] : [];
}
