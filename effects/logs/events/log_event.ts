// `LogEvent`, the one form into which the readers of all message log formats turn their lines, and the accessors that
// the later stages use. An event has a node, a line, perhaps a time, and what `happened` there: usually that the node
// received a message.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Header, PeerMessage } from "../../../core/message.ts";
import type { Diagnosis, FoundViolation, Gap, GapKind, ProofLine, TracedStep } from "../../checks/mod.ts";
import type { LazyList } from "../../base/collections/lazy_list.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { LoggedRpc, RpcForm } from "./logged_rpc.ts";
import type { LogFormat } from "./format_traits.ts";
import type { Interruption, LineOrigin, NativeEvent, NativeHappened, Reply } from "./native_event.ts";

export {
  type AppliedCommand,
  detached,
  type Interruption,
  type LineOrigin,
  MAX_LINE_CHARS,
  type Reply,
} from "./native_event.ts";

/** Smaller times count from the start of a process, or have no year. */
export const MIN_UNIX_MS = 1e11;

/** In a shorter log, it may be chance that each node's lines are adjacent. */
export const MIN_CONCATENATED_EVENTS = 10;

export interface LogEvent extends NativeEvent<Happened> {
  /** The node that wrote the line, if it is not `node`: a handler also logs the response that its caller gets. */
  readonly writer?: NodeId | undefined;
  /** A line of another node that certainly came first: the one that sends this message, or that has its request. */
  readonly causeLine?: number | undefined;
  /** For a line that may be debug output, the forms of RPC that it resembles. */
  readonly resembles?: readonly RpcForm[] | undefined;
  /** In a joined run, whether the message may come from steps that its sender's log has lost. */
  readonly isUnconfirmed?: boolean | undefined;
}

/** What an event says. Each kind has its data in the field of the same name. */
export type Happened =
  | NativeHappened
  /** A response that is read as a pre-vote may instead have been this vote. It counts, but proves nothing. */
  | { readonly kind: "possibleVote"; readonly possibleVote: Header }
  /** An append carries an entry whose type or fields suggest a membership change. */
  | { readonly kind: "possibleChange"; readonly possibleChange: EntryId }
  /** The line holds an RPC. These events are replaced by messages before the log is checked. */
  | { readonly kind: "rpc"; readonly rpc: LoggedRpc }
  /** The line proves a violation by itself, as a panic can. */
  | { readonly kind: "violation"; readonly violation: FoundViolation }
  /** The node finished a step that the log traces with its states and sent messages. */
  | { readonly kind: "step"; readonly step: TracedStep }
  /** The node sent a message, which may never have been delivered. `isDropped` means that the log says so. */
  | { readonly kind: "sent"; readonly sent: PeerMessage; readonly isDropped?: true }
  /** The node reported its own state, as in "became leader at term 2". */
  | { readonly kind: "status"; readonly status: NodeStatus }
  /** The line shows that the lines of its test are incomplete or out of order. */
  | { readonly kind: "gap"; readonly gap: GapKind; readonly keepsMajorityRules?: true }
  /** From here on, the merged events may be incomplete or out of order, for this reason. */
  | { readonly kind: "doubt"; readonly doubt: Gap }
  /** The node reported a difficulty. Only hints use it. */
  | { readonly kind: "remark"; readonly remark: Remark }
  /** The node started or restarted in an unknown state, the line is not fully understood, or a test rebuilds its nodes. */
  | { readonly kind: "marker"; readonly marker: "start" | "restart" | "unreadable" | "newCluster" }
  /** Lines may have been lost here, although that is rare. */
  | { readonly kind: "seam"; readonly seam: Interruption };

/**
 * The events of a log, or of a part of it. They are unpacked on each read, so a pass should not keep them.
 *
 * @ignore
 */
export type Events = LazyList<LogEvent>;

export function writerOf({ node, writer }: LogEvent): NodeId {
  return writer ?? node;
}

export function isUnreadable({ happened }: LogEvent): boolean {
  return happened.kind === "marker" && happened.marker === "unreadable";
}

/** Whether the line is a message that cannot be read. Any other line that mentions an RPC may be debug output. */
export function isDamagedMessage(event: LogEvent): boolean {
  return isUnreadable(event) && event.resembles?.length !== 0;
}

/** Whether the event is an invalid call of `step` that has had an effect, so that all later states are unknown. */
export function endsReplay({ happened }: LogEvent): boolean {
  return happened.kind === "malformed" && happened.malformed.hasEffect;
}

/** The event for a line that may hold a message, but is not fully understood. */
export function unreadable(line: number): LogEvent {
  return { node: 0, at: null, line, happened: { kind: "marker", marker: "unreadable" } };
}

/** The message that the event delivers from one node to another, if any. */
export function peerMessageOf({ happened }: LogEvent): PeerMessage | null {
  return happened.kind === "message" && isFromPeer(happened.message) ? happened.message : null;
}

/** The message between two nodes that the event sends or delivers, if any. */
export function messageOf(event: LogEvent): PeerMessage | null {
  return event.happened.kind === "sent" ? event.happened.sent : peerMessageOf(event);
}

/** The handler's answer to the request that the event delivers, if the log shows it. */
export function handlerReplyOf({ happened }: LogEvent): Reply | undefined {
  return happened.kind === "message" ? happened.reply : undefined;
}

/** What a node says about itself. A field that the line does not give is omitted. */
export interface NodeStatus {
  /** The process started, or restarted, in this state. */
  readonly isStart?: true;
  /** A leader claims its term, and a candidate votes for itself. A pre-candidate promises nothing. */
  readonly role?: "follower" | "preCandidate" | "candidate" | "leader";
  readonly term?: number;
  /** The term that a candidate seeks, if it may still be asking for pre-votes and so has promised nothing. */
  readonly soughtTerm?: number;
  /** The candidate that the node voted for in `term`, or 0 for none. */
  readonly vote?: NodeId;
  /** The leader that the node knows, or 0 for none. */
  readonly leader?: NodeId;
  /** The last entry of the node's log. */
  readonly last?: EntryId;
  readonly commit?: number;
  readonly voters?: readonly NodeId[];
  /** Why the role changed, as a clause such as "its quorum is not active". */
  readonly reason?: string;
}

/** Why a node refuses a vote: its log is newer, it has voted, it has a leader, or the candidate is not a voter. */
export type RefusalReason = "log" | "voted" | "leader" | "membership";

/** A difficulty that a node reports, or the end of one. */
export type Remark =
  | { readonly type: "refusedVote"; readonly peer: NodeId; readonly why: RefusalReason }
  /** A request to `peer` failed, or replication to it resumed. */
  | { readonly type: "unreachable" | "reachable"; readonly peer: NodeId }
  /** As a leader, the node reports that `peer` has rejected an append, or that a snapshot for it has failed. */
  | { readonly type: "rejectedAppend" | "failedSnapshot"; readonly peer: NodeId }
  /** The node has no leader, but does not campaign because it is not a voter. */
  | { readonly type: "notVoter" }
  /** The node and a peer refuse to talk, because of their cluster IDs or certificates, or because one was removed. */
  | { readonly type: "otherCluster" | "badCertificate" | "removed" }
  /** The leader stepped down for lack of a quorum, the log lacks acknowledged entries, or the disk or CPU is slow. */
  | { readonly type: "lostQuorum" | "lostEntries" | "slow" };

/** Reads one file, line by line. Both methods may throw a `RecordingError`. The fields are final after `finish`. */
export interface EventReader {
  readonly format: LogFormat;
  readonly messages: number;
  /** The number of non-blank lines that were not used. */
  readonly skippedLines: number;
  /** The lines that the latest one completed, each with whether it was skipped because nothing in it was recognized. */
  readonly latestLines?: readonly { readonly text: string; readonly line: number; readonly isUnknown: boolean }[];
  /** Set once the lines turn out to be the output of a Go test. */
  isGoTest?: boolean;
  /**
   * Why this log cannot show every delivery in order, although its format could. It turns off the rules
   * that argue from a missing message.
   */
  readonly gap?: Gap | null;
  /** Without `origin`, the line is the next one of a plain file. */
  take(text: string, origin?: LineOrigin): readonly LogEvent[];
  /** Call after the last line. It may return events that were waiting for further lines. */
  finish(): readonly LogEvent[] | void;
}

/** Positive integers up to this limit stand for themselves. */
const MAX_PLAIN_ID = 1_000_000;

/** All other names get the ids after this one, which fit into 32 bits and are too large to be taken for an index. */
const ALIAS_BASE = 2_100_000_000;

/** Numbers the nodes of a log and remembers how the log writes them. The readers of merged files share one instance. */
export class NodeNames {
  readonly #ids = new Map<string, NodeId>();
  readonly #names: string[] = [];

  /** The id of the node that the log calls `name`, such as `3`, `0`, `node-a` or `bfe768987c06012c`. Never 0. */
  readonly idOf = (name: string): NodeId => {
    if (/^[1-9]\d{0,6}$/.test(name) && Number(name) <= MAX_PLAIN_ID) return Number(name);
    const id = this.#ids.get(name) ?? ALIAS_BASE + this.#names.push(name);
    this.#ids.set(name, id);
    return id;
  };

  /** Gives the real name to a node that had a provisional one. If the name is taken, both nodes are shown with it. */
  rename(id: NodeId, name: string): void {
    this.#ids.delete(this.nameOf(id));
    this.#names[id - ALIAS_BASE - 1] = name;
    if (!this.#ids.has(name)) this.#ids.set(name, id);
  }

  readonly nameOf = (id: NodeId): string => this.#names[id - ALIAS_BASE - 1] ?? String(id);

  /** Replaces the ids in a text by their names. */
  readonly inText = (text: string): string => text.replace(/\b2100\d{6}\b/g, (id) => this.nameOf(Number(id)));
}

/** `unfinished` means that the log ends, or the process crashes, during the test. */
export type TestOutcome = "passed" | "failed" | "skipped" | "unfinished";

/** The events of one Raft group, within one test if the log has tests. */
export interface LogGroup {
  readonly format: LogFormat;
  /** The test, and its outcome. */
  readonly test: {
    readonly name: string;
    readonly outcome: TestOutcome;
    readonly assertions?: readonly { readonly text: string }[];
  } | null;
  /** In order. */
  readonly events: Events;
  /** Every node that sends, receives or reports something, in ascending order. */
  readonly nodes: readonly NodeId[];
  /** The voters at the end of the log, as stated or assumed. Null if they may have changed without a statement. */
  readonly voters: readonly NodeId[] | null;
  /** Whether the test may have built the nodes by hand and made up messages. */
  readonly isUnit: boolean;
  /** The nodes that a test may be playing: they send messages, but no line shows them receiving one. */
  readonly played: ReadonlySet<NodeId>;
  /** Why deliveries may be missing from `events`, or null if they look complete. */
  readonly gap: Gap | null;
  readonly nameOf: (id: NodeId) => string;
  /** Whether the commit indexes may be one higher than the events say. */
  readonly isCommitAmbiguous?: boolean;
  /** What happens to the nodes, if `fuzz` wrote the log. It then has every crash and every compaction. */
  readonly facts?: readonly { readonly kind: string; readonly node: NodeId; readonly line: number }[] | undefined;
  /**
   * Present if `fuzz` has waited in vain at the end of these events, while every message arrived. A missing message was
   * then never sent. The times are simulated, and `timeoutMs` is one election timeout.
   */
  readonly lossless?: { readonly timeoutMs: number; readonly tickMs: number };
}

/** A likely reason why a group has no leader or makes no progress. Unlike a violation, it proves no bug. */
export interface Hint {
  /** A stable name, such as `split-votes`. */
  readonly kind: string;
  /** What the log shows, as a clause without line numbers. */
  readonly message: string;
  /** The lines to quote, in order. */
  readonly evidence: readonly ProofLine[];
  /** The causes that the log supports, or what to do, in full sentences. */
  readonly cause: string;
  /** Those causes as data. A hint that quotes the program's own error, or a traced step, has none. */
  readonly diagnosis?: Diagnosis;
}
