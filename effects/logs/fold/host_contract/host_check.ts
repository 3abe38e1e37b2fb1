// Checks the host: the program that feeds the reducer and carries out its effects. A log of `recordLog` has every input
// of its nodes, so it shows whether the host has kept the contract in docs/reference/reducer.md.
//
// `HostCheck` passes each start and each step to several watchers, one for each group of rules. At the end, it turns
// their findings into hints. It checks rule 1 itself: that the host always steps the latest state of a node.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { describeDiagnosis, type Diagnosis } from "../../../checks/mod.ts";
import type { Malformed } from "../../../recorder/mod.ts";
import type { Hint } from "../../events/log_event.ts";
import { evidenceOf } from "../../events/notes.ts";
import { Membership } from "./membership.ts";
import { breachOf, diagnoseMistake } from "./mistakes.ts";
import { describeMistake } from "./observations.ts";
import { OverdueReports } from "./overdue.ts";
import { RecentSteps } from "./recent_steps.ts";
import { Restarts } from "./restarts.ts";
import { type Breach, hintKindOf } from "./rules.ts";
import { Ticks } from "./ticks.ts";
import { type Finding, Findings, type HostStep, isJustStarted, type Watcher } from "./watcher.ts";
import { WrongReports } from "./wrong_reports.ts";
import type { LostSteps } from "./lost_steps.ts";

/** After this many consecutive steps from a freshly started state, the host is taken to drop the results of `step`. */
const MIN_LOST_STEPS = 10;
/** The later mistakes usually follow from the first. */
const MAX_HINTS = 3;

/** A hint about the host, with the facts behind its words. */
export interface HostHint extends Hint {
  readonly finding: Finding;
}

export function isHostHint<A extends Hint>(hint: A): hint is A & HostHint {
  return "finding" in hint;
}

export class HostCheck {
  readonly #watchers: readonly Watcher[];
  readonly #recent = new RecentSteps();
  /** After this finding, the steps of the log no longer form one history. */
  #oldState: Finding | null = null;
  #isStopped = false;
  readonly #malformed = new Findings();

  /** `isJoined` means that the order of the steps was reconstructed from the logs of several processes. */
  constructor(isJoined: boolean, readonly lostSteps: LostSteps | null = null) {
    this.#watchers = [
      new Restarts(isJoined, lostSteps),
      new Membership(),
      new WrongReports(),
      new OverdueReports(),
      new Ticks(),
    ];
  }

  /** Whether the host has stepped an old state. Its later changes of state then do not show that lines are missing. */
  get hasOldState(): boolean {
    return this.#oldState !== null;
  }

  /** Call for each state in the log. `isRepeated` means that the recorder has only repeated it in a later header. */
  started(node: Node, line: number, isRepeated: boolean = false): void {
    if (this.#isStopped) return;
    const isResumed = isRepeated || !isJustStarted(node);
    // An idle node returns to its earlier states, so one that follows a gap may look old.
    if (!isRepeated && (isResumed || this.#isNeverKept(node))) this.#oldState = this.#findOldState(node, line);
    if (this.#oldState !== null) return this.stop();
    for (const watcher of this.#watchers) watcher.started(node, line, isResumed);
  }

  stepped(step: HostStep): void {
    if (this.#isStopped) return;
    this.#recent.add(step);
    for (const watcher of this.#watchers) watcher.stepped(step);
  }

  /** Call for each invalid call of `step`. The line proves the mistake, even if the replayed states are wrong. */
  steppedWrongly(node: NodeId, malformed: Malformed, line: number): void {
    this.#malformed.add({ kind: "malformed-input", node, ...malformed }, [line, "the first such call of step"]);
  }

  /** Ignores the rest of the log, because the replayed states may no longer be the real ones. */
  stop(): void {
    this.#isStopped = true;
  }

  /** One hint for each mistake, in the order in which they began. */
  finish(): readonly HostHint[] {
    const watched = this.#oldState === null ? this.#watchers.flatMap((one) => one.finish()) : [this.#oldState];
    const malformed = this.#malformed.all;
    // An input that seems to be missing may be a malformed one, and later mistakes may follow from that.
    const isIndependent = (one: Finding): boolean =>
      malformed.length === 0 || (one.since === undefined && lineOf(one) < lineOf(malformed[0]));
    const findings = [...watched.filter(isIndependent), ...malformed];
    const ordered = findings.filter((one) => !this.lostSteps?.explains(one)).sort((a, b) => lineOf(a) - lineOf(b));

    const hints = new Map<Breach, HostHint>();
    for (const [i, finding] of ordered.entries()) {
      const { mistake, quotes } = finding;
      const breach = breachOf(mistake);
      if (breach === null || hints.has(breach)) continue;
      const diagnosis = i === 0 ? this.#diagnoseFirst(mistake) : diagnoseSubsequent(finding, ordered);
      hints.set(breach, {
        kind: hintKindOf(breach),
        message: describeMistake(mistake),
        evidence: evidenceOf(quotes),
        cause: describeDiagnosis(diagnosis),
        diagnosis,
        finding,
      });
    }
    return [...hints.values()].slice(0, MAX_HINTS);
  }

  /** If nothing else is wrong with a node that objects to a message, and the sender has no log, either may be at fault. */
  #diagnoseFirst(mistake: Finding["mistake"]): Diagnosis {
    const diagnosis = diagnoseMistake(mistake);
    const peer = mistake.kind === "objection" ? mistake.peer : undefined;
    if (peer === undefined || diagnosis.isProven || this.#recent.of(peer).length > 0) return diagnosis;
    const text = `Without the log of node ${peer}, this check cannot tell whether the message was altered, or came ` +
      "from a second cluster with the same ids.";
    return { ...diagnosis, causes: [{ id: "origin-unknown", text }, ...diagnosis.causes] };
  }

  /** A host that ignores the node that `step` returns seems to restart after every step. */
  #isNeverKept({ id }: Node): boolean {
    const recent = this.#recent.of(id).slice(-MIN_LOST_STEPS);
    return recent.length === MIN_LOST_STEPS &&
      recent.every(({ before }, i) => isJustStarted(before) && before !== recent[i - 1]?.after);
  }

  /** If the node was recently in this state, reports the step that the host has lost by returning to it. */
  #findOldState(node: Node, line: number): Finding | null {
    const found = this.#recent.find(node);
    if (found === null) return null;
    const recent = this.#recent.of(node.id);
    const lost = found.side === "before" ? found.step : recent.at(recent.indexOf(found.step) + 1);
    if (lost === undefined) return null;
    return {
      mistake: { kind: "old-state", node: node.id, lostInput: lost.message.type },
      quotes: [[lost.line, "the step that is lost"], [line, "the old state"]],
    };
  }
}

function diagnoseSubsequent(finding: Finding, all: readonly Finding[]): Diagnosis {
  const diagnosis = diagnoseMistake(finding.mistake);
  if (!followsFromEmptyRestart(finding, all)) return diagnosis;
  const pointer = { id: "earlier-hint", text: "It probably follows from the empty restart. Fix that first." };
  return { ...diagnosis, causes: [pointer, ...diagnosis.causes] };
}

/** A node that has restarted empty contradicts its leader's commit index, even if its host stores every entry. */
function followsFromEmptyRestart(finding: Finding, all: readonly Finding[]): boolean {
  const { mistake } = finding;
  return mistake.kind === "objection" && mistake.type === "CommitBeyondLog" &&
    all.some((one) =>
      one.mistake.kind === "restarts-empty" && one.mistake.node === mistake.node && lineOf(one) < lineOf(finding)
    );
}

/** The line at which a mistake begins to matter: the unanswered effect, or else the line that shows it. */
export function lineOf({ quotes, since }: Finding): number {
  return since ?? quotes[quotes.length - 1][0];
}
