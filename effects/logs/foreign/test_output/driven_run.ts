// `fuzz` drives another Raft implementation, and so knows more about a run than its messages show: when a node crashes,
// compacts its log or restores a snapshot. It writes these facts as comments into its log, such as `# 120 ms: node 2
// crashes`, so that `replay` reaches the same verdict. This file words those comments, and reads them back.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { isUnreadable, type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { isOwnDelivery } from "../formats/own_delivery.ts";
import type { PeerMessage } from "../../../../core/message.ts";

/** The wording of each fact. Saved logs have it, so it cannot change. */
const WORDING = {
  start: "fuzz logs every delivery and every crash, in order",
  reportsSnapshots: "each node starts empty, and reports every snapshot that it restores",
  crash: "node $node crashes",
  sentBeforeCrash: "node $node sent the next message before it crashed",
  compaction: "node $node compacts its log up to index $index",
  restore: "node $node restores a snapshot at index $index",
  wrongRestore: "node $node restores a snapshot at index $index that does not hold the state at that index",
} as const;

export type FactKind = keyof typeof WORDING;

export interface Fact {
  /** A `possibleSnapshot` is a message to the node that may hold a snapshot in an unknown form. */
  readonly kind: FactKind | "possibleSnapshot";
  readonly line: number;
  readonly node: NodeId;
  /** As the log writes it. */
  readonly index: number;
}

export interface DrivenRun {
  readonly facts: Fact[];
  /** Whether every message was recognized, apart from forwarded commands. */
  isComplete: boolean;
  /** The line of the first message that was not, or 0. */
  unknownLine: number;
  /** For a library's messages: whether each positive response names its request, and has at least that term. */
  hasExactTerms: boolean;
  /** The term of each such message, by its id. */
  readonly terms: Map<string, number>;
  /** The line of each message, by its id. */
  readonly lines: Map<string, number>;
  /** By the line of a response, the line of the request that it names. */
  readonly requests: Map<number, number>;
}

/** What `fuzz` proposes. A node need not report any other entry, such as a leader's empty one. */
export const COMMAND: RegExp = /cmd\d/;

const PATTERNS = Object.entries(WORDING).map(([kind, text]) =>
  [kind as FactKind, new RegExp(`^# [\\d.]{1,30} ms: ${text.replace(/\$(\w+)/g, "(?<$1>\\d{1,15})")}$`)] as const
);
const DELIVERY = /^\{"from":\d,"to":(\d),(?:"msgId":"m(\d+)",)?(?:"inReplyTo":"m(\d+)",)?/;
const SNAPSHOT_FIELD = /"\w{0,40}(?:snap|includ|compact|checkpoint|base|state)\w{0,40}":(?!null|false|0|"")/i;

export function describeFact(kind: FactKind, node: NodeId = 0, index: number = 0): string {
  return WORDING[kind].replace("$node", String(node)).replace("$index", String(index));
}

/** Adds a line, which was read as `events`. The result is undefined until a line shows that `fuzz` wrote the log. */
export function withLine(
  run: DrivenRun | undefined,
  text: string,
  line: number,
  events: readonly LogEvent[],
): DrivenRun | undefined {
  const fact = readFact(text, line);
  if (fact?.kind === "start") return emptyRun();
  if (run === undefined) return undefined;
  if (fact !== null) run.facts.push(fact);

  const match = DELIVERY.exec(text);
  if (match === null) return run;
  const [, receiver, id, inReplyTo] = match;
  const delivery = { text, line, events, receiver: Number(receiver), id, inReplyTo };
  if (isOwnDelivery(text)) addOwnDelivery(run, delivery);
  else addForeignDelivery(run, delivery);
  return run;
}

function emptyRun(): DrivenRun {
  return {
    facts: [],
    isComplete: true,
    unknownLine: 0,
    hasExactTerms: true,
    terms: new Map(),
    lines: new Map(),
    requests: new Map(),
  };
}

function readFact(text: string, line: number): Fact | null {
  if (!text.startsWith("# ")) return null;
  for (const [kind, pattern] of PATTERNS) {
    const match = pattern.exec(text);
    if (match === null) continue;
    return { kind, line, node: Number(match.groups?.node ?? 0), index: Number(match.groups?.index ?? 0) };
  }
  return null;
}

/** A line that delivers a message. */
interface Delivery {
  readonly text: string;
  readonly line: number;
  readonly events: readonly LogEvent[];
  readonly receiver: NodeId;
  /** The id of this message, and of the request that it answers. */
  readonly id: string | undefined;
  readonly inReplyTo: string | undefined;
}

/** Adds a delivery of raftfold's own messages. */
function addOwnDelivery(run: DrivenRun, delivery: Delivery): void {
  const { events, line } = delivery;
  const isOpaque = events.some(isUnreadable);
  if (isOpaque) markUnknown(run, line);
  // An adapter that reports no snapshots need not number its commands like the log.
  const isUnreportedSnapshot = events.some((event) => peerMessageOf(event)?.type === "InstallSnapshot") &&
    !run.facts.some(({ kind }) => kind === "reportsSnapshots");
  if (isOpaque || isUnreportedSnapshot) addPossibleSnapshot(run, delivery);
}

function addForeignDelivery(run: DrivenRun, delivery: Delivery): void {
  const { events, line, text } = delivery;
  linkToRequest(run, delivery);

  const isUnknown = events.every(isUnreadable);
  // Only a forwarded command is harmless. Even a bare `true` may be a vote or an acknowledgement.
  const isForwardedCommand = isUnknown && COMMAND.test(text) && !/term/i.test(text);
  if (isUnknown && !isForwardedCommand) markUnknown(run, line);

  const isAppend = events.some(({ happened }) => happened.kind === "rpc" && "commit" in (happened.rpc.request ?? {}));
  if (isUnknown || (isAppend && SNAPSHOT_FIELD.test(text))) addPossibleSnapshot(run, delivery);
}

/** Remembers the message under its id, and compares a response with the request that it names. */
function linkToRequest(run: DrivenRun, { events, id, inReplyTo, line }: Delivery): void {
  const requestLine = inReplyTo === undefined ? undefined : run.lines.get(inReplyTo);
  if (requestLine !== undefined) run.requests.set(line, requestLine);
  if (id !== undefined) run.lines.set(id, line);

  for (const message of events.flatMap((event) => peerMessageOf(event) ?? [])) {
    const requestTerm = inReplyTo === undefined ? undefined : run.terms.get(inReplyTo);
    const isExact = requestTerm !== undefined && message.term >= requestTerm;
    if (isPositiveResponse(message) && !isExact) run.hasExactTerms = false;
    if (id !== undefined) run.terms.set(id, message.term);
  }
}

function isPositiveResponse(message: PeerMessage): boolean {
  return message.type === "AppendResponse" ? O.isNone(message.hint) : "granted" in message && message.granted;
}

function addPossibleSnapshot(run: DrivenRun, { line, receiver }: Delivery): void {
  run.facts.push({ kind: "possibleSnapshot", line, node: receiver, index: 0 });
}

function markUnknown(run: DrivenRun, line: number): void {
  run.isComplete = false;
  run.unknownLine ||= line;
}
