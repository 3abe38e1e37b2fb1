// The circumstances of a host's mistake that may have triggered it. A log does not show the host's code, so these are the
// distinctions that such code usually makes: whether it has restarted, has a snapshot, leads, or writes several entries.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Effect } from "../../../../core/outbox.ts";
import { lineOf } from "../../message_log/hints/host_contract/host_check.ts";
import { nodeOf, type RunEvent, type StepEvent } from "../run_events.ts";
import type { Target } from "../target.ts";

/** The inputs with which a host reports on its state machine. One may be the cause of the next. */
const REPORTS: readonly string[] = ["Applied", "ApplyConfChange", "SnapshotAvailable", "Compact"];

/** Each is a short description. `inEvents` converts a line of the target's log to that of its event. */
export function circumstancesOf(
  { hint, violation }: Target,
  events: () => Iterable<RunEvent>,
  inEvents: (line: number) => number,
): ReadonlySet<string> {
  if (hint !== null) {
    const { evidence, finding } = hint;
    return new Set(
      pastOf(finding.mistake.node, events(), evidence.map(({ line }) => inEvents(line)), inEvents(lineOf(finding))),
    );
  }
  if (violation?.facts.kind !== "applied-differ") return new Set();
  const { facts: { node, other }, line } = violation;
  return new Set([node, other].flatMap((node) => pastOf(node, events(), [], inEvents(line))));
}

/** What a node has been through up to line `to`. The `quoted` lines show the mistake. */
function pastOf(node: NodeId, events: Iterable<RunEvent>, quoted: readonly number[], to: number): readonly string[] {
  const from = Math.min(to, ...quoted);
  const found: string[] = [];
  const latest = { start: "first start", snapshot: "no snapshot", role: "follower", input: "" };
  for (const event of events) {
    if (nodeOf(event) !== node || event.line > to || event.type === "applied") continue;
    if (event.type === "restart" && event.line < to) latest.start = event.state.applied > 0 ? "restored" : "restart";
    if (event.type !== "step") continue;
    const { before, line, message, outbox } = event;
    const stored = storageEventOf(event);
    if (stored !== null && line >= from && line < to) found.push(`${stored} meanwhile`);
    if (stored !== null && stored !== "overwrite") latest.snapshot = "snapshot";
    if (stored === "received snapshot" && line < to) latest.start = "restored";
    latest.role = before.role === "leader" ? "leader" : "follower";
    if (quoted.includes(line)) found.push(...outbox.flatMap(describeWork));
    if (line === to && REPORTS.includes(message.type)) {
      if (before.applied > 0 && message.type === "Compact") found.push("applied entries");
      if (latest.input === message.type) found.push("a repeated report");
    }
    latest.input = message.type;
  }
  return [...found, latest.start, latest.snapshot, latest.role].map((one) => `${node} ${one}`);
}

function storageEventOf({ after, before, message }: StepEvent) {
  if (O.isSome(after.pendingSnapshot) && after.pendingSnapshot !== before.pendingSnapshot) return "received snapshot";
  if (message.type === "SnapshotAvailable" && message.index > before.log.snapshot.index) {
    return message.index < before.log.lastIndex ? "own snapshot with a tail" : "own snapshot";
  }
  const written = after.log === before.log ? undefined : after.log.written.at(0);
  return written !== undefined && written.index <= before.log.lastIndex ? "overwrite" : null;
}

function describeWork(effect: Effect): readonly string[] {
  if (effect.type !== "Persist" && effect.type !== "Apply") return [];
  const count = ["no entry", "one entry"].at(effect.entries.length) ?? "several entries";
  const hardState = effect.type === "Persist" && effect.entries.length > 0 && O.isSome(effect.hardState);
  return [`${effect.type} of ${count}`, ...hardState ? ["Persist of entries and a hard state"] : []];
}
