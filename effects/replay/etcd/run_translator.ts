// Translates one run of an etcd-io/raft recording into native recordings of its nodes.
//
// Each call becomes reducer inputs, checked as in `conform`. A state that was set directly becomes a gap followed by a
// keyframe. A recorded election timeout becomes the next tick's random number. Line numbers serve as timestamps.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../core/entry.ts";
import { type EntryId, type Message, type Node, type NodeId, step } from "../../../core/mod.ts";
import { Disagreement, type Place, type PlacedRecord, RecordingError } from "../recording/record.ts";
import { type Input, type Run, runOf } from "../recording/run.ts";
import { recordsOf } from "../recording/write_run.ts";
import { findRefusal } from "./compare_outbox.ts";
import { RunCache } from "./entries.ts";
import type { HeaderLine, Line, LoadLine, PokeLine, TransitionLine } from "./recorded.ts";
import type { RecordedDelta } from "./recorded_state.ts";
import { type LineResult, TrackedNode } from "./tracked_node.ts";

export interface TranslatedRecording {
  /** The file name followed by the node. */
  readonly name: string;
  /** Always true: the file lists the steps of all nodes in execution order. */
  readonly sequenced: true;
  /** Line numbers replace timestamps. */
  readonly timed: false;
  /** Some of etcd's tests create several nodes with the same ID. */
  readonly sharesId: true;
  records(): Iterable<readonly PlacedRecord[]>;
}

/** The per-node recordings of one run. */
export interface TranslatedRun {
  readonly run: string;
  /** One recording per node, in load order. */
  readonly recordings: readonly TranslatedRecording[];
}

/** A recorded state and the inputs that follow, up to the next state that was set directly. */
interface RunPart {
  /** The file position of the recorded state. */
  readonly place: Place;
  readonly node: Node;
  /** The number of steps that precede this part in the node's run. */
  readonly before: number;
  readonly inputs: Input[];
}

/** One incarnation of a node, identified by its key in the recording. */
interface Incarnation {
  readonly id: NodeId;
  subject: TrackedNode;
  readonly parts: RunPart[];
  /** The current state. Null while the reducer's types cannot represent the recorded one. */
  node: Node | null;
}

/** Translates the lines of one run. */
export class RunTranslator {
  readonly #header: HeaderLine;
  readonly #verify: boolean;
  readonly #cache = new RunCache();
  readonly #nodes = new Map<string, Incarnation>();

  constructor(header: HeaderLine, verify: boolean) {
    this.#header = header;
    this.#verify = verify;
  }

  take(line: Exclude<Line, HeaderLine>, place: Place): void {
    if ("ready" in line) return;
    if ("load" in line) return this.#load(line, place);
    const incarnation = this.#nodes.get(line.node);
    if (incarnation === undefined) {
      throw new RecordingError(place, `nothing was loaded for node "${line.node}" in this run`);
    }
    if ("poke" in line) translateStateChange(incarnation, line, place);
    else this.#transition(incarnation, line, place);
  }

  translated(): TranslatedRun {
    const { run } = this.#header;
    const nodes = groupByNode(this.#nodes.values());
    const isEmpty = nodes.every((lives) =>
      lives.every(({ parts }) => parts.every(({ inputs }) => inputs.length === 0))
    );
    return { run, recordings: isEmpty ? [] : nodes.map((lives) => buildRecording(run, lives)) };
  }

  /** Loading an existing key replaces that node's state. */
  #load(line: LoadLine, place: Place): void {
    const subject = new TrackedNode(line, this.#header.kind, this.#cache);
    if (subject.init?.type === "disagree" && this.#verify) throw disagreementError(subject.init, place);
    const incarnation = this.#nodes.get(line.node) ?? { id: line.load.id, subject, parts: [], node: null };
    incarnation.subject = subject;
    this.#nodes.set(line.node, incarnation);
    setState(incarnation, place);
  }

  #transition(incarnation: Incarnation, line: TransitionLine, place: Place): void {
    const { subject } = incarnation;
    const random = "tick" in line ? randomFor(incarnation) : 0;
    if (random === null) setState(incarnation, place);
    const verdict = subject.transition(line);
    if (verdict.type === "disagree" && this.#verify) throw disagreementError(verdict, place);
    for (const message of subject.input) {
      addInput(incarnation, message.type === "Tick" ? { ...message, random: random ?? 0 } : message, place);
    }
    // Adopt the recorded state after an excluded transition, and after a panic, which discards the whole input.
    if (verdict.type !== "agree" || (line.panic !== undefined && subject.input.length > 1)) {
      setState(incarnation, place);
    }
  }
}

function buildRecording(cluster: string, lives: readonly Incarnation[]): TranslatedRecording {
  const [{ id, parts: [{ place }] }] = lives;
  const parts = lives.flatMap(({ parts }, life) => parts.map((part) => ({ ...part, run: life + 1 })));
  const runs = parts.map(({ before, inputs, node, run }): Run => {
    const segment = { cluster: O.some(cluster), program: "etcd-io/raft", run, sequence: run };
    return { ...runOf(node, [], segment), before, inputs, ended: false };
  });
  const places = parts.map(({ place }) => place);
  const records = (): Iterable<readonly PlacedRecord[]> => [[...withFilePositions(runs, places)]];
  return { name: `${place.file}/node-${id}`, sequenced: true, timed: false, sharesId: true, records };
}

function addInput(incarnation: Incarnation, message: Message, { at }: Place): void {
  if (incarnation.node === null) return;
  incarnation.parts[incarnation.parts.length - 1].inputs.push({ message, ms: at });
  [incarnation.node] = step(incarnation.node, message);
}

/** Translates a direct state change: to messages if only storage changed, otherwise to a keyframe. */
function translateStateChange(incarnation: Incarnation, line: PokeLine, place: Place): void {
  const { node, subject } = incarnation;
  subject.poke(line);
  const reports = node === null || E.isLeft(subject.node) ? null : storageReports(line.poke, node, subject.node.right);
  if (reports === null) setState(incarnation, place);
  else for (const message of reports) addInput(incarnation, message, place);
}

/** Replaces the node's state with the recorded one, starting a new part. */
function setState(incarnation: Incarnation, place: Place): void {
  const { parts, subject: { node } } = incarnation;
  incarnation.node = E.isRight(node) ? node.right : null;
  if (incarnation.node === null) return;
  const last = parts[parts.length - 1];
  const before = last === undefined ? 0 : last.before + last.inputs.length;
  if (last?.inputs.length === 0) parts.pop();
  parts.push({ place, node: incarnation.node, before, inputs: [] });
}

/** The `Tick.random` that yields the recorded election timeout, or null if that timeout is out of range. */
function randomFor({ node, subject }: Incarnation): number | null {
  if (node === null || O.isSome(node.timeout) || E.isLeft(subject.node)) return 0;
  const { options: { electionTick }, timeout } = subject.node.right;
  const random = (O.getOrElse(() => electionTick)(timeout) - electionTick + 0.5) / electionTick;
  return random > 0 && random < 1 ? random : null;
}

/** Groups incarnations into nodes. Consecutive keys with the same ID are restarts. */
function groupByNode(incarnation: Iterable<Incarnation>): readonly (readonly Incarnation[])[] {
  const nodes: Incarnation[][] = [];
  for (const one of incarnation) {
    if (one.parts.length === 0) continue;
    const before = nodes.find((lives) =>
      lives[0].id === one.id && lastLine(lives[lives.length - 1]) < one.parts[0].place.at
    );
    if (before === undefined) nodes.push([one]);
    else before.push(one);
  }
  return nodes;
}

function lastLine({ parts }: Incarnation): number {
  const { inputs, place } = parts[parts.length - 1];
  return inputs.length === 0 ? place.at : inputs[inputs.length - 1].ms;
}

/** Yields the records of `runs` with file positions. `places` holds the position at which each run starts. */
function* withFilePositions(runs: readonly Run[], places: readonly Place[]): Generator<PlacedRecord> {
  let part = -1;
  for (const record of recordsOf(runs)) {
    if (record.type === "Segment" || record.type === "Gap") part++;
    const place = places[part];
    yield { record, place: record.type === "Steps" ? { ...place, at: record.ms } : place };
  }
}

function disagreementError(
  { differences }: Extract<LineResult, { readonly type: "disagree" }>,
  place: Place,
): Disagreement {
  const [{ expected, field, got }] = differences;
  const values = `recorded ${JSON.stringify(expected)}, got ${JSON.stringify(got)}`;
  return new Disagreement(place, `the reducer disagrees with the recording: "${field}": ${values}`);
}

// ---- Storage reports ----
// Translates storage changes to host messages. etcd's hosts snapshot and compact without notifying the library, whereas
// the reducer must be notified.

/** The host messages that apply `change` to get from `before` to `after`; null if anything besides storage changed. */
function storageReports(change: RecordedDelta, before: Node, after: Node): readonly Message[] | null {
  const { log: { snapshot: cut, ...entries } = {}, snapshot: _, ...others } = change;
  if (Object.keys({ ...entries, ...others }).length > 0) return null;
  const messages = [...cut === undefined ? [] : compaction(cut, after), snapshotReport(after)];
  return isAccepted(before, messages) ? messages : null;
}

function snapshotReport({ snapshot }: Node): Message {
  return O.isSome(snapshot) ? { type: "SnapshotAvailable", ...snapshot.value } : { type: "SnapshotUnavailable" };
}

/** The reducer compacts only up to an available snapshot, so supply a placeholder if etcd's storage has none. */
function compaction({ index, term }: EntryId, after: Node): readonly Message[] {
  const { configuration, snapshot } = after;
  const isCovered = O.isSome(snapshot) && snapshot.value.index >= index;
  return [
    isCovered ? snapshotReport(after) : { type: "SnapshotAvailable", index, term, configuration, data: NO_BYTES },
    { type: "Compact", index },
  ];
}

function isAccepted(before: Node, messages: readonly Message[]): boolean {
  let node = before;
  return messages.every((message) => {
    const [after, outbox] = step(node, message);
    node = after;
    return findRefusal(outbox) === undefined;
  });
}
