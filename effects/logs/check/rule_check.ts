// Applies the safety rules to the messages of one group, and collects the violations. `native_check.ts` and
// `foreign_check.ts` extend it with the events and the gaps of their kind of log.
//
// The rules read and update the `evidence`, which is what the messages so far prove about each node. A gap is a reason
// to think that lines are missing. It turns off the rules that argue from a message's absence. A violation is reported
// only if nothing innocent explains it: lost lines, a smaller set of voters, or a peer that the test itself plays.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import {
  type CheckResult,
  checkWithVoters,
  COMPLETE_LOG_RULES,
  describeViolation,
  type Deviation,
  type Evidence,
  type FoundViolation,
  type Gap,
  MAJORITY_RULES,
  nodeFacts,
  type SafetyRule,
  type SkippedRules,
  type Survey,
  withQuickCampaigns,
} from "../../checks/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { addressed } from "../../describe/describe.ts";
import { Majorities } from "./majorities.ts";
import { isStatement } from "../events/statements.ts";
import { FORMATS } from "../events/format_traits.ts";
import type { Events, Hint, LogEvent } from "../events/log_event.ts";
import { LogFold } from "../fold/log_fold.ts";
import { LatestSends } from "./latest_sends.ts";
import {
  type GroupLeader,
  type GroupOptions,
  type GroupResult,
  type GroupViolation,
  MAX_VIOLATIONS,
  withStatements,
} from "./group_options.ts";
import type { SurveyedEvents } from "./survey_events.ts";
import { isFromRecorder } from "./log_origin.ts";

/** The rules that need to know exactly what each follower has acknowledged. */
const FOLLOWER_RULES = COMPLETE_LOG_RULES.filter((rule) => !MAJORITY_RULES.includes(rule));

/** The rules that cannot be checked where a log of `recordLog` has no header. */
export const FOLD_RULES: readonly SafetyRule[] = [...COMPLETE_LOG_RULES, "contradicts-reducer", "invariant"];

const STATE_THE_START = " If the nodes start empty, print the line `raftfold: voters A B C` before the first message.";

/** A check of one message, which can be repeated with weaker evidence. */
type Check = (evidence: Evidence) => CheckResult;

/** A violation that fewer voters would explain. */
interface DoubtedViolation {
  readonly violation: FoundViolation;
  /** Its place in `violations`, if it turns out to be reported. */
  readonly position: number;
}

/** Call `take` for each event in order, then `finish`, then `result`. */
export abstract class RuleCheck {
  readonly skippedRules: SkippedRules[] = [];
  readonly notes: string[] = [];
  protected readonly gap: Gap | null;
  protected readonly violations: GroupViolation[] = [];
  protected readonly deviations: Deviation[] = [];
  protected readonly hints: Hint[] = [];
  protected readonly leaders: GroupLeader[] = [];
  protected hasLostSteps: boolean;
  protected readonly options: GroupOptions;
  protected readonly survey: Survey;
  protected readonly majorities: Majorities;
  protected readonly fold: LogFold;
  protected readonly sends = new LatestSends();
  protected evidence: Evidence;
  readonly #surveyed: SurveyedEvents;
  readonly #doubted: DoubtedViolation[] = [];
  readonly #omissions: string[] = [];
  /** The descriptions of the violations so far. */
  readonly #reported = new Set<string>();
  /** The lines of the messages that a test has made up, in the role of a peer. */
  readonly #playedLines = new Set<number>();
  #hasCreditedStart = false;
  /** The peer message that is being checked. */
  #current: PeerMessage | null = null;

  constructor(events: Events, options: GroupOptions, surveyed: SurveyedEvents) {
    const { isReordered, origin } = options;
    const { gap, survey, voters } = surveyed;
    const foreign = origin.kind === "foreign" ? origin : null;
    this.#surveyed = surveyed;
    this.options = options;
    this.hasLostSteps = options.hasLostNumbers ?? false;
    this.survey = survey;
    this.gap = gap;
    const majorities = new Majorities(withStatements(events, options), survey, {
      header: foreign === null ? voters : undefined,
      isRecorded: isFromRecorder(origin),
      isReordered,
      allowsOutsiders: foreign?.allowsOutsiders ?? false,
    });
    this.majorities = majorities;
    this.#skipRulesForGaps(events);

    this.evidence = initialEvidenceOf(options, surveyed, majorities);
    this.fold = new LogFold(
      origin.kind === "foreign" ? "instant" : origin.disk,
      options.step ?? withQuickCampaigns(coreStep),
    );
  }

  #skipRulesForGaps(events: Events): void {
    const { followerGap, gap } = this.#surveyed;
    // A log that only states what is applied has no messages for these rules to miss.
    if (events.every(isStatement)) {
      this.notes.push("Where no message is logged, only the applied commands are compared.");
    } else if (gap !== null) {
      const lacksStates = gap.kind === "noHeader" || gap.kind === "noStepAfterHeader";
      this.skip(lacksStates ? FOLD_RULES : COMPLETE_LOG_RULES, gap, { isPartial: true });
    } else if (this.majorities.gap !== null) {
      this.skip(MAJORITY_RULES, this.majorities.gap);
    }
    if (gap === null && followerGap !== null) this.skip(FOLLOWER_RULES, followerGap, { isPartial: true });
  }

  protected get nodes(): ReadonlyMap<NodeId, Node> {
    return this.fold.nodes;
  }

  /** Call after `finish`. It leaves out the evidence, which is as large as the log's entries. */
  result(): GroupResult {
    const { deviations, gap, hasLostSteps, hints, leaders, nodes, notes, skippedRules, violations } = this;
    return {
      gap,
      violations,
      deviations,
      hints,
      voters: this.majorities.lastVoters,
      leaders,
      skippedRules,
      notes,
      omissions: this.#omissions,
      hasLostSteps,
      nodes,
      // Only a native log shows these.
      hostHints: [],
      deploymentHints: [],
      hasObjection: false,
      nodesWithLostSteps: [],
      stray: undefined,
    };
  }

  take(event: LogEvent, position: number): void {
    this.majorities.beforeEvent(event);
    if (!isStatement(event)) this.checkEvent(event, position);
    this.majorities.afterEvent(event);
  }

  /** Settles the doubted violations, and adds those that were found among the `applied` commands. */
  finish(applied: readonly FoundViolation[]): void {
    const { violations } = this;
    // No set of voters makes a run correct that has such a violation anyway.
    const isFaultyAnyway = applied.length > 0 ||
      violations.some(({ rule }) => rule === "two-leaders" || MAJORITY_RULES.includes(rule));
    if (isFaultyAnyway) {
      for (const { position, violation } of this.#doubted.toReversed()) {
        violations.splice(position, 0, this.majorities.withAssumption(violation));
      }
    } else if (this.#doubted.length > 0) {
      this.hints.push(this.majorities.hintFor(this.#doubted[0].violation));
    }

    violations.push(...applied);
    if (applied.length > 0 && !this.options.isReordered) violations.sort((a, b) => a.line - b.line);
  }

  protected abstract checkEvent(event: LogEvent, position: number): void;

  /** Whether the nodes' first states are known to be the real ones. */
  protected trustsStates(): boolean {
    return false;
  }

  /** Weakens the evidence if lost lines may explain the violations. Returns whether it did so now. */
  protected allowForLostLines(_found: readonly FoundViolation[]): boolean {
    return false;
  }

  /** Whether something that the log shows about `node` excuses the violation. */
  protected isExcused(_found: FoundViolation, _node: NodeId): boolean {
    return false;
  }

  /** Whether a delivery must be checked. */
  protected isChecked(message: Message): message is PeerMessage {
    return isFromPeer(message) && this.violations.length < MAX_VIOLATIONS;
  }

  /** Runs the checks of one delivery, whose violations then say what the reducer does in the sender's place. */
  protected checkDelivery(message: PeerMessage, line: number, checks: () => void): void {
    const { origin } = this.options;
    if (origin.kind === "foreign" && origin.played.has(message.from)) this.#playedLines.add(line);
    this.#current = message;
    checks();
    this.#current = null;
  }

  protected checkMessage(message: PeerMessage, line: number): void {
    this.check(message.from, message.term, line, (evidence) => checkWithVoters(evidence, message));
  }

  /** Runs a check of what `node` did in `term`. */
  protected check(node: NodeId, term: number, line: number, check: Check): void {
    const before = this.evidence;
    const [after, violations] = check({ ...before, line });
    const hasWeakenedEvidence = violations.length > 0 &&
      (this.#creditMissingStart(violations, line, check) || this.allowForLostLines(violations));
    if (hasWeakenedEvidence) return this.check(node, term, line, check);

    this.evidence = after;
    if (nodeFacts(after, node, term).hasLed && !nodeFacts(before, node, term).hasLed) {
      this.leaders.push({ term, node, line });
    }

    for (const violation of violations) {
      if (this.#isInnocent(violation, node)) continue;
      if (this.#holdsWithFewestVoters(violation, { ...before, line }, check)) {
        this.report(this.majorities.withAssumption(violation));
      } else if (this.#doubted.length < MAX_VIOLATIONS) {
        this.#doubted.push({ violation, position: this.violations.length });
      }
    }
  }

  /** Whether the violation rests on a doubtful or made-up message, or the kind of log excuses it. */
  #isInnocent(violation: FoundViolation, node: NodeId): boolean {
    if (FOLLOWER_RULES.includes(violation.rule) && this.#skipIfDoubtful(violation)) return true;
    return this.#restsOnPlayedLine(violation) || this.isExcused(violation, node);
  }

  /** Repeats the check of a majority rule with the smallest set of voters that fits the log. */
  #holdsWithFewestVoters({ rule }: FoundViolation, evidence: Evidence, check: Check): boolean {
    if (!MAJORITY_RULES.includes(rule)) return true;
    const [, remaining] = check({ ...evidence, votersFor: this.majorities.fewestVotersFor });
    return remaining.some((other) => other.rule === rule);
  }

  #restsOnPlayedLine(violation: FoundViolation): boolean {
    return [violation, ...violation.evidence].some(({ line }) => this.#playedLines.has(line));
  }

  /** Weakens the evidence once a violation may be due to missing first lines. Returns whether it did so now. */
  #creditMissingStart(found: readonly FoundViolation[], line: number, check: Check): boolean {
    if (this.#hasCreditedStart || !found.some(({ rule }) => COMPLETE_LOG_RULES.includes(rule))) return false;
    const { describeLine, origin } = this.options;
    if (!this.survey.mayLackStart({ trustsStates: this.trustsStates() })) return false;
    this.#hasCreditedStart = true;
    this.evidence = this.survey.creditMissingStart(this.evidence);
    const [, remaining] = check({ ...this.evidence, line });
    const excused = found.find(({ rule }) => !remaining.some((other) => other.rule === rule));
    if (excused !== undefined && !this.#playedLines.has(line)) {
      const remedy = origin.kind === "foreign" ? STATE_THE_START : "";
      this.omit(
        `The log may lack its first lines. Otherwise ${describeLine(line)} would break the rule ${excused.rule}: ` +
          `${describeViolation(excused.facts)}.${remedy}`,
      );
    }
    return true;
  }

  /** Returns whether the acknowledgements behind a violation prove nothing. If so, the rule is listed as skipped. */
  #skipIfDoubtful(found: FoundViolation): boolean {
    const { doubtfulAcks, followerGap } = this.#surveyed;
    if (followerGap !== null) return true;
    const gap = [found, ...found.evidence].map(({ line }) => doubtfulAcks.get(line)).find(Boolean);
    if (gap === undefined) return false;
    if (!this.skippedRules.some(({ rules }) => rules.includes(found.rule))) this.skip([found.rule], gap);
    return true;
  }

  protected assume(change: Partial<Evidence["assumptions"]>): void {
    this.evidence = { ...this.evidence, assumptions: { ...this.evidence.assumptions, ...change } };
  }

  /** Notes that a part of the log was not checked, which makes the verdict incomplete. */
  protected omit(note: string): void {
    this.notes.push(note);
    this.#omissions.push(note);
  }

  protected skip(rules: readonly SafetyRule[], gap: Gap, { isPartial = false } = {}): void {
    this.skippedRules.push({ rules, gap, isPartial });
  }

  protected report(violation: GroupViolation): void {
    const { violations } = this;
    const text = this.options.names.inText(describeViolation(violation.facts));
    // Retransmissions repeat a violation, and a broken rule says more than the contradiction that comes with it.
    // In a joined run, it is chance whether the two share a line, so both are reported.
    const isRedundant = violation.rule === "contradicts-reducer" && this.options.origin.kind !== "joined" &&
      violations.at(-1)?.line === violation.line;
    if (isRedundant || this.#reported.has(text) || violations.length >= MAX_VIOLATIONS) return;
    this.#reported.add(text);
    const reducer = this.#current === null ? null : this.#describeAlternative(this.#current);
    violations.push(reducer === null ? violation : { ...violation, reducer });
  }

  /** What the reducer sends instead of the logged message. Null if that is unknown, or the same. */
  #describeAlternative(logged: PeerMessage): string | null {
    const sender = this.nodes.get(logged.from);
    if (sender === undefined || !this.survey.receivers.has(sender.id)) return null;
    const sent = this.sends.counterpart(logged)?.message;
    if (sent !== undefined && addressed(sent) === addressed(logged)) return null;
    // The replayed state of a foreign node is a guess, so only its answer to the same request is worth showing.
    const isAnswer = logged.type.endsWith("Response") && sent?.term === logged.term;
    return isAnswer || this.options.origin.kind !== "foreign"
      ? this.sends.describe(logged, sender, this.options.describeLine)
      : null;
  }
}

/** The evidence before the first message, with what the rules may assume about this kind of log. */
function initialEvidenceOf(
  { format, origin }: GroupOptions,
  { gap, survey }: SurveyedEvents,
  majorities: Majorities,
): Evidence {
  const foreign = origin.kind === "foreign" ? origin : null;
  const driven = foreign?.driven;
  // The reducer sends entries before they are durable, and `fuzz` may crash a node in between.
  const isFuzzedReducer = format === "raftfold" && driven !== undefined;
  return {
    ...survey.evidence({ complete: gap === null, exactTerms: foreign?.exactTerms ?? true, voters: majorities.voters }),
    votersFor: majorities.votersFor,
    trustsAppends: !FORMATS[format].hidesLostAppends && !isFuzzedReducer,
    checksSnapshots: survey.isKnownComplete && driven?.facts.some(({ kind }) => kind === "reportsSnapshots"),
  };
}
