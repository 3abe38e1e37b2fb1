// The leader's side of forwarding, as a reducer. protocol.ts has the rules. It holds at most one batch of commands and two
// reads for each member.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../entry.ts";
import { O } from "../../fp_ts.ts";
import {
  type Answer,
  type BatchHeader,
  type BatchRequest,
  type BatchResponse,
  bytesOf,
  isSameBatch,
  MAX_WAITING,
  type ProposeBatch,
  type ProposeBatchResponse,
  type ReadBatch,
} from "./protocol.ts";
import type { View } from "./view.ts";

/** The starts of one member that a leader remembers in a term. It cannot forget any, so it refuses further ones. */
const MAX_SENDERS_PER_MEMBER = 10_000;

export interface LeaderState {
  /** The last term that the node has led since its start. */
  readonly ledTerm: number;
  /** That term's last response to each start of each member (FWD-3). */
  readonly responses: readonly ProposeBatchResponse[];
  /** The latest batch of each member, until the node can append. A batch that another replaces is lost, and repeated. */
  readonly waiting: readonly ProposeBatch[];
  /** The latest read of each member for which a read is being confirmed. */
  readonly reads: readonly ReadBatch[];
}

export type LeaderInput =
  | { readonly type: "Request"; readonly view: View; readonly request: BatchRequest }
  /** The view may have changed. */
  | { readonly type: "Advance"; readonly view: View }
  | { readonly type: "Appended"; readonly view: View; readonly batch: ProposeBatch; readonly answer: Answer }
  | { readonly type: "Confirmed"; readonly view: View; readonly read: ReadBatch; readonly index: Option<number> };

export type LeaderEffect =
  | { readonly type: "Send"; readonly message: BatchResponse }
  /** Propose the commands to Raft, and report `Appended` before any other input. */
  | { readonly type: "Append"; readonly batch: ProposeBatch }
  /** Confirm a read index as for a read of this node, and report `Confirmed`. A node that does not lead reports none. */
  | { readonly type: "Confirm"; readonly read: ReadBatch };

type LeaderStep = readonly [LeaderState, readonly LeaderEffect[]];

export const NEW_LEADER: LeaderState = { ledTerm: -1, responses: [], waiting: [], reads: [] };

export function stepLeader(state: LeaderState, input: LeaderInput): LeaderStep {
  const { view } = input;
  switch (input.type) {
    case "Request":
      return receive(state, view, input.request);
    case "Advance": {
      const isNewTerm = view.isLeader && view.term !== state.ledTerm;
      return answerWaiting([isNewTerm ? { ...state, ledTerm: view.term, responses: [] } : state, []], view);
    }
    case "Appended":
      return answerWaiting(respond(state, input.batch, input.answer), view);
    case "Confirmed":
      return answerRead(state, view, input.read, input.index);
  }
}

function receive(state: LeaderState, view: View, request: BatchRequest): LeaderStep {
  if (!isFromMember(view, request)) return [state, []];
  if (request.type === "ProposeBatch") return [{ ...state, waiting: withLatest(state.waiting, request) }, []];
  const isConfirming = state.reads.some(isFrom(request.from));
  return [
    { ...state, reads: withLatest(state.reads, request) },
    isConfirming ? [] : [{ type: "Confirm", read: request }],
  ];
}

/** Continues a step with the waiting batches, up to the first one that must be appended. The next needs a new view. */
function answerWaiting(step: LeaderStep, view: View): LeaderStep {
  const [state, outbox] = step;
  const batch = state.waiting.at(0);
  if (batch === undefined || view.isBusy || outbox.at(-1)?.type === "Append") return step;
  const [after, effects] = answerBatch({ ...state, waiting: state.waiting.slice(1) }, view, batch);
  return answerWaiting([after, [...outbox, ...effects]], view);
}

/** FWD-2 and FWD-3. */
function answerBatch(state: LeaderState, view: View, batch: ProposeBatch): LeaderStep {
  if (batch.term !== state.ledTerm || !isFromMember(view, batch)) return [state, []];
  const toMember = state.responses.filter(({ to }) => to === batch.from);
  const last = toMember.find(({ sender }) => sender === batch.sender);
  if (last !== undefined && batch.number < last.number) return [state, []];
  if (last?.number === batch.number) return [state, [{ type: "Send", message: last }]];
  if (last === undefined && toMember.length >= MAX_SENDERS_PER_MEMBER) {
    // This refusal needs no record, because the list never shrinks in this term.
    return [state, [{ type: "Send", message: responseOf(batch, "Overloaded") }]];
  }
  if (!view.isLeader) return respond(state, batch, "NotLeader");
  return hasRoom(view, batch) ? [state, [{ type: "Append", batch }]] : respond(state, batch, "Overloaded");
}

function respond(state: LeaderState, batch: ProposeBatch, answer: Answer): LeaderStep {
  const message = responseOf(batch, answer);
  const others = state.responses.filter(({ sender, to }) => to !== batch.from || sender !== batch.sender);
  return [{ ...state, responses: [message, ...others] }, [{ type: "Send", message }]];
}

/** The index answers only `read`. A read that has arrived meanwhile needs a confirmation that begins after it (FWD-7). */
function answerRead(state: LeaderState, view: View, read: ReadBatch, index: Option<number>): LeaderStep {
  const latest = state.reads.find(isFrom(read.from)) ?? read;
  const idle: LeaderState = { ...state, reads: state.reads.filter((other) => other !== latest) };
  const [after, effects]: LeaderStep = isSameBatch(latest, read) ? [idle, []] : receive(idle, view, latest);
  if (O.isNone(index)) return [after, effects];
  const message: BatchResponse = { type: "ReadBatchResponse", ...responseTo(read), index: index.value };
  return [after, [...effects, { type: "Send", message }]];
}

function withLatest<Request extends BatchRequest>(requests: readonly Request[], latest: Request): readonly Request[] {
  const position = requests.findIndex(isFrom(latest.from));
  return position < 0 ? [...requests, latest] : requests.with(position, latest);
}

function isFrom(member: NodeId): (request: BatchRequest) => boolean {
  return ({ from }) => from === member;
}

function isFromMember({ members }: View, { from }: BatchRequest): boolean {
  return members.includes(from);
}

function hasRoom({ uncommittedBytes, uncommittedEntries }: View, { commands }: ProposeBatch): boolean {
  return uncommittedEntries + commands.length <= MAX_WAITING.count &&
    uncommittedBytes + bytesOf(commands) <= MAX_WAITING.bytes;
}

function responseOf(batch: ProposeBatch, answer: Answer): ProposeBatchResponse {
  return { type: "ProposeBatchResponse", ...responseTo(batch), answer };
}

function responseTo({ from, number, sender, term, to }: BatchHeader): BatchHeader {
  return { from: to, to: from, term, sender, number };
}
