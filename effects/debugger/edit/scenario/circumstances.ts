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

/** A range of event lines that shows a mistake. */
interface Evidence {
  /** The lines that the report quotes. */
  readonly quoted: readonly number[];
  /** The line at which the mistake became visible. */
  readonly lastLine: number;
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
    const quoted = evidence.map(({ line }) => line).concat(finding.lastWrite ?? []).map(toEventLine);
    const lastLine = toEventLine(lineOf(finding));
    return new Set(circumstancesOfNode(finding.mistake.node, events(), { quoted, lastLine }));
  }
  if (violation?.facts.kind !== "applied-differ") return new Set();
  const { facts: { node, other }, line } = violation;
  const evidence = { quoted: [], lastLine: toEventLine(line) };
  return new Set([node, other].flatMap((node) => circumstancesOfNode(node, events(), evidence)));
}

/** The labels for what `node` has been through until the mistake became visible. */
function circumstancesOfNode(
  node: NodeId,
  events: Iterable<RunEvent>,
  { lastLine, quoted }: Evidence,
): readonly string[] {
  const firstLine = Math.min(lastLine, ...quoted);
  const labels: string[] = [];
  const history = new NodeHistory();
  for (const event of events) {
    if (nodeOf(event) !== node || event.line > lastLine) continue;
    const isLast = event.line === lastLine;
    if (event.type === "step") {
      const stored = storageEventOf(event);
      if (stored !== null && event.line >= firstLine && !isLast) labels.push(`${stored} meanwhile`);
      if (quoted.includes(event.line)) labels.push(...event.outbox.flatMap(labelsOfEffect));
      if (isLast) labels.push(...labelsOfLastStep(event, history));
    }
    if (!isLast) history.observeStart(event);
    history.observe(event);
  }
  return [...labels, history.start, history.snapshot, history.role].map((label) => `${node} ${label}`);
}

/** A summary of a node's events so far. Its first three fields are labels. */
class NodeHistory {
  /** Where the state machine last got its state from. It is "restored" if that was a snapshot. */
  start: "first start" | "restart" | "restored" = "first start";
  snapshot: "no snapshot" | "snapshot" = "no snapshot";
  role: "follower" | "leader" = "follower";
  previousInput: string | null = null;
  /** The last index passed to the state machine. */
  lastApplyIndex = 0;
  /** Whether the node has received only `REPORTS` since its last `Apply` effect. */
  isJustAfterApply = false;

  observeStart(event: RunEvent): void {
    if (event.type === "restart") this.start = event.state.applied > 0 ? "restored" : "restart";
    if (event.type === "step" && storageEventOf(event) === "received snapshot") this.start = "restored";
  }

  observe(event: RunEvent): void {
    if (event.type === "applied" || event.type === "jump") return;
    if (event.type === "step") this.#observeStep(event);
    else this.lastApplyIndex = event.state.commit;
  }

  #observeStep(event: StepEvent): void {
    const { before, message, outbox } = event;
    const stored = storageEventOf(event);
    if (stored !== null && stored !== "overwrite") this.snapshot = "snapshot";
    this.role = before.role === "leader" ? "leader" : "follower";
    this.previousInput = message.type;
    const apply = outbox.find((effect) => effect.type === "Apply");
    this.lastApplyIndex = apply?.entries.at(-1)?.index ?? this.lastApplyIndex;
    if (!REPORTS.includes(message.type)) this.isJustAfterApply = apply !== undefined;
  }
}

function labelsOfLastStep(event: StepEvent, history: NodeHistory): readonly string[] {
  const isRepeatedChange = event.message.type === "ApplyConfChange" && history.previousInput === "ApplyConfChange";
  return isRepeatedChange ? ["a repeated change"] : labelsOfReport(event, history);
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
function labelsOfReport(
  { before, message }: StepEvent,
  { isJustAfterApply, lastApplyIndex }: NodeHistory,
): readonly string[] {
  const { applied, commit, log, snapshot, term } = before;
  if (message.type !== "Applied" && message.type !== "Compact" && message.type !== "SnapshotAvailable") return [];
  const differences = {
    zero: message.index,
    first: message.index - log.snapshot.index,
    applied: message.index - applied,
    commit: message.index - commit,
    passed: message.index - lastApplyIndex,
    unapplied: lastApplyIndex - applied,
    unsaved: lastApplyIndex - (O.isSome(snapshot) ? snapshot.value.index : 0),
    term: "term" in message ? message.term - term : 0,
  };
  const signs = Object.entries(differences).map(([name, difference]) => `${name} ${Math.sign(difference)}`);
  return isJustAfterApply ? [...signs, "an Apply just before"] : signs;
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
