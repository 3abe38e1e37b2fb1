// The side that receives parts from all peers, as a reducer. protocol.ts has the rules. A node that is joining does not know
// the members yet, so it accepts parts from any id, and bounds them all together (PART-6).
import {
  MAX_SILENT_TIMEOUTS,
  MAX_TRANSFER_LENGTH,
  type Part,
  type PartResponse,
  type TransferHeader,
} from "./protocol.ts";

const MAX_PEERS = 256;
/** A correct sender leaves at most one gap for each part of its window. */
const MAX_RUNS = 128;
/** Only the last part may be shorter. Joining tiny parts would take much more memory than their text. */
const MIN_PART_LENGTH = 128;

/** The latest transfer of each peer. */
export type PartReceiver = readonly Assembly[];

interface Assembly extends Omit<TransferHeader, "to"> {
  readonly length: number;
  /** The text that has arrived, in runs that do not touch each other. It is empty once the transfer has been delivered. */
  readonly runs: readonly Run[];
  /** The ticks since the last new part. */
  readonly silentTicks: number;
}

interface Run {
  readonly offset: number;
  readonly text: string;
}

export type PartReceiverInput = Part | { readonly type: "Tick"; readonly electionTick: number };

/** A response to send, or the whole text of a transfer. */
export type PartReceiverEffect = PartResponse | { readonly type: "Deliver"; readonly json: string };

type ReceiverStep = readonly [PartReceiver, readonly PartReceiverEffect[]];

export function stepPartReceiver(state: PartReceiver, input: PartReceiverInput): ReceiverStep {
  if (input.type === "Part") return receive(state, input);
  const kept = state.filter(({ silentTicks }) => silentTicks < MAX_SILENT_TIMEOUTS * input.electionTick);
  return [kept.map((assembly) => ({ ...assembly, silentTicks: assembly.silentTicks + 1 })), []];
}

/** Whether a correct sender can have produced the part. The reducer gets no others. */
export function isValidPart(part: Part): boolean {
  const { length, text } = part;
  const minLength = endOf(part) === length ? 1 : MIN_PART_LENGTH;
  return length <= MAX_TRANSFER_LENGTH && endOf(part) <= length && text.length >= minLength;
}

function receive(state: PartReceiver, part: Part): ReceiverStep {
  const known = state.find(({ from, sender }) => from === part.from && sender === part.sender);
  if (known === undefined || known.number < part.number) return addPart(state, [], part);
  if (known.number > part.number || known.length !== part.length) return [state, []];
  return known.runs.length === 0 ? [state, [responseTo(part, 0, part.length)]] : addPart(state, known.runs, part);
}

function addPart(state: PartReceiver, runs: readonly Run[], part: Part): ReceiverStep {
  const { acknowledged, from, length, number, offset, sender, text } = part;
  if (lengthOf(runs) < acknowledged) return [state, [responseTo(part, 0, 0)]]; // PART-5
  const earlier = runs.find((run) => run.offset < endOf(part) && offset < endOf(run));
  if (earlier !== undefined) return [state, [responseTo(part, earlier.offset, endOf(earlier))]];

  const left = runs.find((run) => endOf(run) === offset);
  const right = runs.find((run) => run.offset === endOf(part));
  const joined: Run = { offset: left?.offset ?? offset, text: (left?.text ?? "") + text + (right?.text ?? "") };
  const isComplete = joined.text.length === length;
  const newRuns = isComplete ? [] : [...runs.filter((run) => run !== left && run !== right), joined];
  const after = [...state.filter((other) => other.from !== from), {
    from,
    sender,
    number,
    length,
    runs: newRuns,
    silentTicks: 0,
  }];
  const total = after.reduce((sum, assembly) => sum + lengthOf(assembly.runs), 0);
  if (after.length > MAX_PEERS || newRuns.length > MAX_RUNS || total > MAX_TRANSFER_LENGTH) return [state, []];
  const response = responseTo(part, joined.offset, endOf(joined));
  return [after, isComplete ? [response, { type: "Deliver", json: joined.text }] : [response]];
}

function responseTo({ from, number, sender, to }: Part, start: number, end: number): PartResponse {
  return { type: "PartResponse", from: to, to: from, sender, number, start, end };
}

function endOf({ offset, text }: Run): number {
  return offset + text.length;
}

function lengthOf(runs: readonly Run[]): number {
  return runs.reduce((sum, { text }) => sum + text.length, 0);
}
