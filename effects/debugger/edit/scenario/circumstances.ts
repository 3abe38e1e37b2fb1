// Lists the circumstances in which a host made its mistake, so that `shrink` keeps whatever triggered the mistake.
//
// A log does not show the host's code. So the circumstances are the distinctions that such code usually makes: whether the
// node has restarted, has a snapshot, leads, or writes several entries at once. Each is an opaque label such as
// "2 restored". `keep_finding.ts` accepts a shorter run only if it has every label of the original.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Effect } from "../../../../core/outbox.ts";
import { lineOf } from "../../../logs/mod.ts";
import { nodeOf, type RunEvent, type StepEvent } from "../run_events.ts";
import type { Target } from "../target.ts";

/** The inputs with which a host reports on its state machine. */
const REPORTS: readonly string[] = ["Applied", "ApplyConfChange", "SnapshotAvailable", "Compact"];

/** The latest `Apply` effect of a node. */
interface LatestApply {
  /** The last index passed to the state machine. */
  index: number;
  /** Whether the node has received only `REPORTS` since then. */
  isFresh: boolean;
}

type StorageEvent = "received snapshot" | "own snapshot" | "own snapshot with a tail" | "overwrite";

/** Returns the labels of the target's circumstances. `toEventLine` converts a line of the target's log to that of its event. */
export function circumstancesOf(
  { hint, violation }: Target,
  events: () => Iterable<RunEvent>,
  toEventLine: (line: number) => number,
): ReadonlySet<string> {
  if (hint !== null) {
    const { evidence, finding } = hint;
    const lines = evidence.map(({ line }) => line).concat(finding.lastWrite ?? []);
    return new Set(
      circumstancesOfNode(finding.mistake.node, events(), lines.map(toEventLine), toEventLine(lineOf(finding))),
    );
  }
  if (violation?.facts.kind !== "applied-differ") return new Set();
  const { facts: { node, other }, line } = violation;
  return new Set([node, other].flatMap((node) => circumstancesOfNode(node, events(), [], toEventLine(line))));
}

/** The labels for what `node` has been through up to `lastLine`. The `quoted` lines show the mistake. */
function circumstancesOfNode(
  node: NodeId,
  events: Iterable<RunEvent>,
  quoted: readonly number[],
  lastLine: number,
): readonly string[] {
  const firstLine = Math.min(lastLine, ...quoted);
  const labels: string[] = [];
  // Of these three kinds of label, only the latest of each counts.
  const latest = { start: "first start", snapshot: "no snapshot", role: "follower" };
  const apply: LatestApply = { index: 0, isFresh: false };
  let previousInput: string | null = null;

  for (const event of events) {
    if (nodeOf(event) !== node || event.line > lastLine || event.type === "applied") continue;
    const isLast = event.line === lastLine;
    if (event.type !== "step") {
      if (event.type === "restart" && !isLast) latest.start = event.state.applied > 0 ? "restored" : "restart";
      if (event.type !== "jump") apply.index = event.state.commit;
      continue;
    }

    const { before, line, message, outbox } = event;
    const stored = storageEventOf(event);
    if (stored !== null) {
      if (line >= firstLine && !isLast) labels.push(`${stored} meanwhile`);
      if (stored !== "overwrite") latest.snapshot = "snapshot";
      if (stored === "received snapshot" && !isLast) latest.start = "restored";
    }
    latest.role = before.role === "leader" ? "leader" : "follower";

    if (quoted.includes(line)) labels.push(...outbox.flatMap(labelsOfEffect));
    if (isLast) {
      labels.push(...labelsOfReport(event, apply));
      if (message.type === "ApplyConfChange" && previousInput === message.type) labels.push("a repeated change");
    }
    previousInput = message.type;
    trackApply(apply, event);
  }
  return [...labels, latest.start, latest.snapshot, latest.role].map((label) => `${node} ${label}`);
}

function trackApply(latest: LatestApply, { message, outbox }: StepEvent): void {
  const apply = outbox.find((effect) => effect.type === "Apply");
  latest.index = apply?.entries.at(-1)?.index ?? latest.index;
  if (!REPORTS.includes(message.type)) latest.isFresh = apply !== undefined;
}

function storageEventOf({ after, before, message }: StepEvent): StorageEvent | null {
  if (O.isSome(after.pendingSnapshot) && after.pendingSnapshot !== before.pendingSnapshot) return "received snapshot";
  if (message.type === "SnapshotAvailable" && message.index > before.log.snapshot.index) {
    return message.index < before.log.lastIndex ? "own snapshot with a tail" : "own snapshot";
  }
  const written = after.log.entriesSince(before.log).at(0);
  return written !== undefined && written.index <= before.log.lastIndex ? "overwrite" : null;
}

/** A host computes a wrong report from some of the node's indexes. These labels keep the order among those indexes. */
function labelsOfReport({ before, message }: StepEvent, { index: handed, isFresh }: LatestApply): readonly string[] {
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

function labelsOfEffect(effect: Effect): readonly string[] {
  if (effect.type !== "Persist" && effect.type !== "Apply") return [];
  const count = ["no entry", "one entry"].at(effect.entries.length) ?? "several entries";
  const labels = [`${effect.type} of ${count}`];
  if (effect.type === "Persist" && effect.entries.length > 0 && O.isSome(effect.hardState)) {
    labels.push("Persist of entries and a hard state");
  }
  return labels;
}
