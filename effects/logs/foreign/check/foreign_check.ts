// Applies the safety rules to the log of another Raft implementation, such as etcd, TinyKV or a student's lab.
//
// Only the logged lines are evidence. raftfold's reducer is stepped alongside, but its states merely illustrate the
// run. Where lines may be lost (an unreadable line, or a rotation, which is called a seam), the evidence is credited
// with whatever those lines could have shown, so that a correct node is never blamed.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../../core/message.ts";
import {
  castVote,
  checkLeader,
  COMPLETE_LOG_RULES,
  creditVote,
  describeViolation,
  type FoundViolation,
  type Gap,
  type SafetyRule,
  StepChecker,
  termsOfLostMessages,
  type TracedStep,
} from "../../../checks/mod.ts";
import { initialStates, inputsFor } from "../formats/illustration.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { type Events, isUnreadable, type LogEvent, type NodeStatus, peerMessageOf } from "../../events/log_event.ts";
import type { GroupOptions } from "../../check/group_options.ts";
import { RuleCheck } from "../../check/rule_check.ts";
import type { SurveyedEvents } from "../../check/survey_events.ts";
import type { ForeignGroupOrigin } from "../../check/log_origin.ts";
import { removedPeers } from "./removed_peers.ts";

/** The rules that rely on a node to keep its state. */
const DURABILITY_RULES: readonly SafetyRule[] = ["two-votes", "vote-for-stale-log", "acked-entry-lost"];

const MAX_DEVIATIONS_PER_KIND = 100;

/** A request or an acknowledgement that is lost at a seam causes its violation within this many deliveries. */
const SEAM_DELIVERIES = 50;

export class ForeignCheck extends RuleCheck {
  #steps = new StepChecker();
  /** Whether the log has whole steps, with the states before and after them. */
  readonly #isTraced: boolean;
  /** The number of deviations and mistakes in traced steps so far, by kind. */
  readonly #deviationCounts = new Map<string, number>();
  /** The peers that TinyKV has destroyed. It may create them again, empty, under the same id. */
  readonly #removed = new Set<NodeId>();
  /** Whether a reader has reported that the log may be incomplete or out of order from here on. */
  #isInDoubt = false;
  /** By its position, each unreadable event in a log of whole calls. */
  readonly #lostLines: ReadonlyMap<number, LostLine>;
  /** The highest term whose rules were relaxed for such a line. */
  #creditedTerm = 0;
  /** The places so far at which lines may be lost, each with the number of deliveries before it. */
  readonly #seams: { readonly line: number; readonly deliveries: number }[] = [];
  #deliveries = 0;
  readonly #hasExactTerms: boolean;

  constructor(events: Events, options: GroupOptions<ForeignGroupOrigin>, surveyed: SurveyedEvents) {
    super(events, options, surveyed);
    this.#hasExactTerms = options.origin.exactTerms;
    this.#isTraced = events.some(({ happened }) => happened.kind === "step");
    this.#lostLines = FORMATS[options.format].hasWholeCalls ? findLostLines(events, options) : new Map();
    if (this.gap === null) this.#skipRulesForLostLines();
  }

  protected checkEvent(event: LogEvent, position: number): void {
    const { at, happened, line, node } = event;
    if (this.nodes.size === 0) this.#startIllustration(event);
    switch (happened.kind) {
      case "message":
        for (const input of inputsFor(this.nodes, node, happened.message, this.survey.usesPreVote)) {
          this.#illustrate({ node: input.node, at, line, happened: input.happened });
        }
        return this.#takeDelivery(happened.message, line);
      case "sent":
        return this.#checkSend(happened.sent, line);
      case "status":
        return this.#checkStatus(node, happened.status, line);
      case "step":
        return this.#checkStep(happened.step);
      case "possibleVote":
        this.evidence = creditVote({ ...this.evidence, line }, happened.possibleVote);
        return;
      case "doubt":
        return this.#doubt(happened.doubt, line);
      case "seam":
        this.#seams.push({ line, deliveries: this.#deliveries });
        return;
      case "violation":
        this.report(happened.violation);
        return;
      case "marker":
        if (!isUnreadable(event)) return;
        // The line may have held a step, such as a vote, that later steps depend on.
        this.#steps = new StepChecker();
        return this.#creditLost(this.#lostLines.get(position)?.term ?? 0);
      case "applied":
      case "gap":
      case "malformed":
      case "possibleChange":
      case "remark":
      case "rpc":
      case "state":
      case "voters":
        return;
      default:
        happened satisfies never;
    }
  }

  protected override isExcused({ rule }: FoundViolation, node: NodeId): boolean {
    // Unless terms are exact, only the order shows which request a vote answers.
    if (rule === "two-votes" && this.#isInDoubt && !this.#hasExactTerms) return true;
    return this.#removed.has(node) && DURABILITY_RULES.includes(rule);
  }

  /** Turns off the rules for complete logs if lines that were lost in a rotation may explain a violation. */
  protected override allowForLostLines(found: readonly FoundViolation[]): boolean {
    const seam = this.#seams.at(-1);
    if (seam === undefined || !this.evidence.assumptions.complete) return false;
    const isNear = this.#deliveries - seam.deliveries <= SEAM_DELIVERIES;
    // An append that replaces an entry may be lost long before the node shows its log.
    const isExplained = ({ evidence, rule }: FoundViolation): boolean =>
      COMPLETE_LOG_RULES.includes(rule) &&
      (isNear || (DURABILITY_RULES.includes(rule) && evidence.some(({ line }) => line < seam.line)));
    if (!found.every(isExplained)) return false;
    const [excused] = found;
    const { describeLine } = this.options;
    this.omit(
      `Lines may be lost before ${describeLine(seam.line)}, as copytruncate can cause. Otherwise ` +
        `${describeLine(excused.line)} would break the rule ${excused.rule}: ${describeViolation(excused.facts)}. ` +
        "If none is lost, concatenate the files.",
    );
    this.skip(COMPLETE_LOG_RULES, { kind: "rotated", line: seam.line, isOnset: true });
    this.assume({ complete: false });
    return true;
  }

  /** Lists the rules that unreadable lines turn off for a part of the log. */
  #skipRulesForLostLines(): void {
    const [first] = this.#lostLines.values();
    if (first === undefined) return;
    const term = [...this.#lostLines.values()].reduce((max, { term }) => Math.max(max, term), 0);
    this.skip(COMPLETE_LOG_RULES, { kind: "unreadableUpToTerm", line: first.line, term });
    // In a merged log, the line may belong earlier than it was placed.
    if (this.options.isReordered) this.#creditLost(term);
  }

  /** Credits the nodes with any vote or acknowledgement up to `term` that an unreadable line may have held. */
  #creditLost(term: number): void {
    if (term <= this.#creditedTerm || this.gap !== null) return;
    this.evidence = this.survey.creditLostMessages(this.evidence, this.#creditedTerm, term);
    this.#creditedTerm = term;
  }

  /** Gives each node an initial state, just before the line of the first event. */
  #startIllustration({ at, line }: LogEvent): void {
    for (const state of initialStates(this.survey)) {
      this.#illustrate({ node: state.id, at, line: line - 1, happened: { kind: "state", state } });
    }
  }

  /** Steps the reducer, for the illustration. */
  #illustrate(event: LogEvent): void {
    const steps = this.fold.take(event);
    for (const step of steps) this.sends.add(step);
    this.options.onEvent?.(event, steps, false);
  }

  #takeDelivery(message: Message, line: number): void {
    if (FORMATS[this.options.format].reusesRemovedIds) {
      for (const id of removedPeers(message)) this.#removed.add(id);
    }
    if (!this.isChecked(message)) return;
    this.#deliveries++;
    this.checkDelivery(message, line, () => this.checkMessage(message, line));
  }

  /** In a complete log, a send must not count as a delivery. A traced send is checked with its step. */
  #checkSend(message: PeerMessage, line: number): void {
    // A send is logged before the fsync that the message waits for, so a crash may have cancelled it.
    if (this.gap === null || this.#isTraced || this.survey.restarted.has(message.from)) return;
    this.checkMessage(message, line);
  }

  /** A line on which a node reports its role or its vote counts like a message that shows the same. */
  #checkStatus(node: NodeId, { role, term = 0, vote = 0 }: NodeStatus, line: number): void {
    if (term === 0) return;
    if (role === "leader") {
      return this.check(node, term, line, (evidence) => checkLeader(evidence, { from: node, term }));
    }
    const candidate = role === "candidate" ? node : vote;
    if (candidate === 0 || this.survey.restarted.has(node)) return;
    this.check(node, term, line, (evidence) => castVote(evidence, node, candidate, term));
  }

  #doubt(gap: Gap, line: number): void {
    this.#isInDoubt = true;
    if (this.gap === null) this.skip(COMPLETE_LOG_RULES, { ...gap, line, isOnset: true });
    this.assume({ complete: false });
  }

  #checkStep(step: TracedStep): void {
    const { deviations, violations } = this.#steps.check(step);
    for (const deviation of deviations) {
      if (this.#increment(deviation.kind) <= MAX_DEVIATIONS_PER_KIND) this.deviations.push(deviation);
    }
    for (const violation of violations) {
      if ("mistake" in violation.facts && this.#increment(violation.facts.mistake) === 1) this.report(violation);
    }
  }

  /** Counts one more finding of this kind, and returns their number. */
  #increment(kind: string): number {
    const count = (this.#deviationCounts.get(kind) ?? 0) + 1;
    this.#deviationCounts.set(kind, count);
    return count;
  }
}

/** An unreadable line, and the highest term that a message on it can have had. */
interface LostLine {
  readonly line: number;
  readonly term: number;
}

/** The unreadable lines, by their position among the events. */
function findLostLines(events: Events, { isReordered }: GroupOptions): ReadonlyMap<number, LostLine> {
  const lost = new Map<number, LostLine>();
  // An unreadable line after the last message is only a truncated file.
  const end = isReordered ? events.length : events.findLastIndex((event) => peerMessageOf(event) !== null) + 1;
  const positions = new LazyList(end, (i) => i).filter((i) => isUnreadable(events.get(i)));
  if (positions.length === 0) return lost;
  const messagesAndUnreadable = events.slice(0, end).filter((event) =>
    isUnreadable(event) || peerMessageOf(event) !== null
  );
  termsOfLostMessages(messagesAndUnreadable.map(peerMessageOf)).forEach((term, i) => {
    const position = positions.get(i);
    lost.set(position, { line: events.get(position).line, term });
  });
  return lost;
}
