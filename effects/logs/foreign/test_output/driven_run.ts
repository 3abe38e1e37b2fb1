// What `fuzz` knows about a run beyond its messages. It writes these facts among the comments of its log, so that
// `replay` reaches the same verdict.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { isUnreadable, type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { isOwnDelivery } from "../formats/own_delivery.ts";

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
  for (const [kind, pattern] of text.startsWith("# ") ? PATTERNS : []) {
    const found = pattern.exec(text);
    if (found === null) continue;
    if (kind === "start") {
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
    run?.facts.push({ kind, line, node: Number(found.groups?.node ?? 0), index: Number(found.groups?.index ?? 0) });
  }
  const delivery = run && DELIVERY.exec(text);
  if (run === undefined || !delivery) return run;
  const [, receiver, id, request] = delivery;
  if (isOwnDelivery(text)) {
    const isOpaque = events.some(isUnreadable);
    if (isOpaque) markUnknown(run, line);
    // An adapter that reports no snapshots need not number its commands like the log.
    const isSilent = events.some((event) => peerMessageOf(event)?.type === "InstallSnapshot") &&
      !run.facts.some(({ kind }) => kind === "reportsSnapshots");
    if (isOpaque || isSilent) run.facts.push({ kind: "possibleSnapshot", line, node: Number(receiver), index: 0 });
    return run;
  }
  const requestLine = run.lines.get(request);
  if (requestLine !== undefined) run.requests.set(line, requestLine);
  if (id !== undefined) run.lines.set(id, line);
  for (const message of events.flatMap((event) => peerMessageOf(event) ?? [])) {
    const isPositive = message.type === "AppendResponse"
      ? O.isNone(message.hint)
      : "granted" in message && message.granted;
    if (isPositive && message.term < (run.terms.get(request) ?? Infinity)) run.hasExactTerms = false;
    if (id !== undefined) run.terms.set(id, message.term);
  }
  const isUnknown = events.every(isUnreadable);
  const isAppend = events.some(({ happened }) => happened.kind === "rpc" && "commit" in (happened.rpc.request ?? {}));
  // Even a bare `true` may be a vote or an acknowledgement.
  if (isUnknown && (/term/i.test(text) || !COMMAND.test(text))) markUnknown(run, line);
  if (isUnknown || (isAppend && SNAPSHOT_FIELD.test(text))) {
    run.facts.push({ kind: "possibleSnapshot", line, node: Number(receiver), index: 0 });
  }
  return run;
}

function markUnknown(run: DrivenRun, line: number): void {
  run.isComplete = false;
  run.unknownLine ||= line;
}
