// The circumstances of a host's mistake that may have triggered it. A log does not show the host's code, so these are the
// distinctions that such code usually makes: whether it has restarted, has a snapshot, leads, or writes several entries.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Effect } from "../../../../core/outbox.ts";
import { lineOf } from "../../../logs/mod.ts";
import { nodeOf, type RunEvent, type StepEvent } from "../run_events.ts";
import type { Target } from "../target.ts";

/** The inputs with which a host reports on its state machine. */
const REPORTS: readonly string[] = ["Applied", "ApplyConfChange", "SnapshotAvailable", "Compact"];

/** What a node has passed to its state machine. */
interface Machine {
  /** The last index. */
  handed: number;
  /** Whether only reports have followed the step that passed it. */
  isFresh: boolean;
}

/** Each is a short description. `inEvents` converts a line of the target's log to that of its event. */
export function circumstancesOf(
  { hint, violation }: Target,
  events: () => Iterable<RunEvent>,
  inEvents: (line: number) => number,
): ReadonlySet<string> {
  if (hint !== null) {
    const { evidence, finding } = hint;
    const lines = evidence.map(({ line }) => line).concat(finding.lastWrite ?? []);
    return new Set(pastOf(finding.mistake.node, events(), lines.map(inEvents), inEvents(lineOf(finding))));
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
  const machine: Machine = { handed: 0, isFresh: false };
  for (const event of events) {
    if (nodeOf(event) !== node || event.line > to || event.type === "applied") continue;
    if (event.type === "restart" && event.line < to) latest.start = event.state.applied > 0 ? "restored" : "restart";
    if (event.type !== "step" && event.type !== "jump") machine.handed = event.state.commit;
    if (event.type !== "step") continue;
    const { before, line, message, outbox } = event;
    const stored = storageEventOf(event);
    if (stored !== null && line >= from && line < to) found.push(`${stored} meanwhile`);
    if (stored !== null && stored !== "overwrite") latest.snapshot = "snapshot";
    if (stored === "received snapshot" && line < to) latest.start = "restored";
    latest.role = before.role === "leader" ? "leader" : "follower";
    if (quoted.includes(line)) found.push(...outbox.flatMap(describeWork));
    if (line === to) found.push(...describeReport(event, machine));
    if (line === to && message.type === "ApplyConfChange" && latest.input === message.type) {
      found.push("a repeated change");
    }
    latest.input = message.type;
    const apply = outbox.find((effect) => effect.type === "Apply");
    machine.handed = apply?.entries.at(-1)?.index ?? machine.handed;
    if (!REPORTS.includes(message.type)) machine.isFresh = apply !== undefined;
  }
  return [...found, latest.start, latest.snapshot, latest.role].map((one) => `${node} ${one}`);
}

function storageEventOf({ after, before, message }: StepEvent) {
  if (O.isSome(after.pendingSnapshot) && after.pendingSnapshot !== before.pendingSnapshot) return "received snapshot";
  if (message.type === "SnapshotAvailable" && message.index > before.log.snapshot.index) {
    return message.index < before.log.lastIndex ? "own snapshot with a tail" : "own snapshot";
  }
  const written = after.log.entriesSince(before.log).at(0);
  return written !== undefined && written.index <= before.log.lastIndex ? "overwrite" : null;
}

/** The host has computed a wrong report from some of the node's numbers, so they must compare as they did. */
function describeReport({ before, message }: StepEvent, { handed, isFresh }: Machine): readonly string[] {
  const { applied, commit, log, snapshot, term } = before;
  if (message.type !== "Applied" && message.type !== "Compact" && message.type !== "SnapshotAvailable") return [];
  const differences = {
    zero: message.index,
    first: message.index - log.snapshot.index,
    applied: message.index - applied,
    commit: message.index - commit,
    handed: message.index - handed,
    unapplied: handed - applied,
    unsaved: handed - (O.isSome(snapshot) ? snapshot.value.index : 0),
    term: "term" in message ? message.term - term : 0,
  };
  const signs = Object.entries(differences).map(([name, difference]) => `${name} ${Math.sign(difference)}`);
  return isFresh ? [...signs, "an Apply just before"] : signs;
}

function describeWork(effect: Effect): readonly string[] {
  if (effect.type !== "Persist" && effect.type !== "Apply") return [];
  const count = ["no entry", "one entry"].at(effect.entries.length) ?? "several entries";
  const hardState = effect.type === "Persist" && effect.entries.length > 0 && O.isSome(effect.hardState);
  return [`${effect.type} of ${count}`, ...hardState ? ["Persist of entries and a hard state"] : []];
}
