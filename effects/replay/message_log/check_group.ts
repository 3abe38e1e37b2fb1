// Checks the events of one Raft group against the safety rules, and folds them through the reducer.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import { withQuickCampaigns } from "../common/unapplied_changes.ts";
import type { Gap, SkippedRules } from "../checks/safety/gaps.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { initialStates, inputsFor } from "./foreign/illustration.ts";
import { isFromPeer } from "../common/message_origin.ts";
import { hasObjection, missesLostReport } from "./join/holes.ts";
import type { Reducer } from "../recording/run.ts";
import { changesMembership, checkWithVoters } from "../checks/safety/check_message.ts";
import { ElectionReview } from "../checks/safety/election_review.ts";
import { castVote, checkLeader, creditVote } from "../checks/safety/elections.ts";
import { type CheckResult, type Evidence, nodeFacts } from "../checks/safety/evidence.ts";
import { type Deviation, StepChecker } from "../checks/safety/figure_2.ts";
import { describeViolation } from "../checks/safety/describe_violation.ts";
import { COMPLETE_LOG_RULES, MAJORITY_RULES, type SafetyRule } from "../checks/safety/rules.ts";
import type { FoundViolation } from "../checks/safety/violation.ts";
import { termsOfLostMessages } from "../checks/safety/lost_lines.ts";
import { Survey } from "../checks/safety/survey.ts";
import type { TracedStep } from "../checks/safety/traced_step.ts";
import { addressed } from "../common/describe.ts";
import { LazyList } from "../common/lazy_list.ts";
import { checkApplied, withSilentEntry } from "./applied.ts";
import { checkOrder } from "./driven/check_driven.ts";
import type { DrivenRun } from "./driven/driven_run.ts";
import { Majorities } from "./majorities.ts";
import { isStatement } from "./statements.ts";
import { appointmentIn } from "./voters.ts";
import { FORMATS, type LogFormat } from "./formats.ts";
import { HostCheck } from "./hints/host_contract/host_check.ts";
import { isStart, nodesOf } from "./groups.ts";
import {
  type Events,
  type Hint,
  isUnreadable,
  type LogEvent,
  type NodeNames,
  type NodeStatus,
  peerMessageOf,
} from "./log_event.ts";
import { LogFold, type LogStep } from "./log_fold.ts";
import type { DiskMode } from "./native/log_line.ts";
import { LatestSends, ReducerCheck, unsentMessageViolation } from "./reducer_check.ts";

/** Checking the messages of a group stops after this many violations. */
export const MAX_VIOLATIONS = 100;

/** The work per message grows with the number of nodes. */
export const MAX_NODES = 100;

export interface ReplayHooks {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
  /** Leaves the causes of violations to the caller, which may need none. */
  readonly defersCauses?: boolean;
  /** Check only this test and its subtests. */
  readonly test?: string | undefined;
  /** Called for each state and reducer input. `isExact` is false if the steps only illustrate the log. */
  readonly onEvent?: (event: LogEvent, steps: readonly LogStep[], isExact: boolean) => void;
}

/** What is known about a group before its events are checked. */
export interface GroupOptions extends ReplayHooks {
  readonly format: LogFormat;
  /** Why deliveries may be missing, if the format or the test already says so. */
  readonly gap: Gap | null;
  readonly exactTerms: boolean;
  /** What `fuzz` knows about the run, if it wrote the log. */
  readonly driven?: DrivenRun | undefined;
  /** Further deliveries of a recorded run, in any order, whose receivers are in unknown states. */
  readonly unfolded?: Events | undefined;
  /** Whether a test may call handlers in the name of a leader that does not exist. */
  readonly allowsOutsiders: boolean;
  /** What was added to the log's indexes, so that they count from 1. */
  readonly indexOffset: number;
  /** Whether the order of the events was reconstructed from the logs of single nodes, in any format. */
  readonly isReordered: boolean;
  /** The nodes whose messages a test may have made up. */
  readonly played: ReadonlySet<NodeId>;
  /** Null if the reducer can only illustrate the log. */
  readonly native: {
    /** Whether a program wrote the log. */
    readonly isRecorded: boolean;
    readonly isStartAssumed: boolean;
    /** Whether `join/` has ordered the steps of several processes. It also marks the messages from lost endings. */
    readonly isJoined: boolean;
    /** What the reader has seen, which saves passes over a long log. */
    readonly hasStatements: boolean;
    readonly nodes: readonly NodeId[];
    readonly disk: DiskMode;
  } | null;
  readonly names: NodeNames;
  readonly describeLine: (line: number, word?: string) => string;
  /** In a log of `recordLog`, the distance from a line to the next place in its file at which lines may be lost. */
  readonly linesToSeam: (line: number) => number;
}

export interface GroupViolation extends FoundViolation {
  /** What the reducer does in the sender's place. */
  readonly reducer?: string;
  /** What the violation assumes about the voters, and how to state them. */
  readonly assumption?: string;
}

interface GroupLeader {
  readonly term: number;
  readonly node: NodeId;
  readonly line: number;
}

export interface GroupResult {
  readonly gap: Gap | null;
  readonly violations: readonly GroupViolation[];
  /** The differences from Figure 2 that are not violations, the first few of each kind. */
  readonly deviations: readonly Deviation[];
  /** The finding that would be a violation, had the log not suggested a membership change. */
  readonly hints: readonly Hint[];
  /** The rules of the contract that the host of a recorded log has broken. */
  readonly hostHints: readonly Hint[];
  /** The voters at the end. Null if they may have changed without a statement. */
  readonly voters: readonly NodeId[] | null;
  readonly leaders: readonly GroupLeader[];
  readonly skippedRules: readonly SkippedRules[];
  readonly notes: readonly string[];
  /** Those of the notes that say what was not checked. */
  readonly omissions: readonly string[];
  /** Whether a node has refused an input or stopped with a fault, in a state that is known. */
  readonly hasObjection: boolean;
  /** The reducer's states after the last event. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

export function checkGroup(events: Events, options: GroupOptions): GroupResult {
  const [{ native }, surveyed] = [options, surveyEvents(events, options)];
  const check = native === null
    ? new ForeignCheck(events, options, surveyed)
    : new NativeCheck(events, { ...options, native }, surveyed);
  events.forEach((event, i) => check.take(event, i));
  const applied = checkApplied(withStatements(events, options), options);
  const order = options.driven && checkOrder(events, options.driven, options.indexOffset);
  check.skippedRules.push(...order?.skipped ?? []);
  check.finish([
    ...(order?.violations ?? []).map((found) => withSilentEntry(found, events, options)),
    ...applied.violations,
  ]);
  check.notes.push(...applied.notes);
  // The evidence is as large as the log's entries, and nothing needs it any more.
  const { deviations, gap, hints, hostHints, leaders, nodes, notes, skippedRules, violations, voters } = check;
  const { hasObjection, omissions } = check;
  return {
    gap,
    violations,
    deviations,
    hints,
    hostHints,
    voters,
    leaders,
    skippedRules,
    notes,
    omissions,
    hasObjection,
    nodes,
  };
}

/** The events for a check that has nothing to do unless the log has statements. */
export function withStatements(events: Events, { native }: Pick<GroupOptions, "native">): Events {
  return native?.hasStatements === false ? LazyList.of([]) : events;
}

export interface SurveyedEvents {
  readonly survey: Survey;
  /** The initial voters, if the log states them. */
  readonly voters: readonly NodeId[] | undefined;
  /** Why deliveries may be missing. If there is a `doubt` event, it describes only the events before that. */
  readonly gap: Gap | null;
  /** Why only the rules about majorities can argue from a missing message, if that is so. */
  readonly followerGap: Gap | null;
  /** By line, why an acknowledgement proves nothing about its sender. */
  readonly doubtfulAcks: ReadonlyMap<number, Gap>;
  /**
   * For a log that may be merged from per-node recordings: the line of the last input of each node's first run. A killed
   * process loses its unflushed steps, so what it sends after that line can have causes that the log lacks.
   * The line is 0 for a node that starts with existing state, and so may have messages in flight.
   */
  readonly recordingEnds: ReadonlyMap<NodeId, number>;
}

export function surveyEvents(events: Events, options: GroupOptions): SurveyedEvents {
  const survey = new Survey();
  survey.isKnownComplete = options.driven?.isComplete ?? options.native?.isJoined ?? false;
  // A default log has little but elections, and a survey of each would only confirm that it is partial.
  if (FORMATS[options.format].isDefaultLog && options.gap !== null) survey.markPartial(options.gap);
  const doubtfulAcks = new Map<number, Gap>();
  const recordingEnds = new Map<NodeId, number>();
  const started = new Set<NodeId>();
  let voters: readonly NodeId[] | undefined;
  let gapBeforeDoubt: Gap | null | undefined;
  let followerGap: Gap | null = null;
  let [unreadableLine, hasDisks] = [0, false];
  // In the other formats, a line may also hold a restart or a membership change, whose effect lasts.
  const hasRpcs = FORMATS[options.format].hasWholeCalls === true;
  const isRecorded = options.native?.isRecorded ?? false;
  const resumed: NodeId[] = [];
  const opening = events.find((event) => "voters" in event.happened || peerMessageOf(event) !== null);
  survey.hasEarlyResponses = hasRpcs && options.isReordered;
  survey.hasStart = opening !== undefined && "voters" in opening.happened;
  // A sole voter wins its election without a message.
  const first = isRecorded ? events.get(0).happened : null;
  const startsAlone = first !== null && "state" in first && first.state.configuration.voters.length === 1;
  const hasStart = startsAlone || survey.hasStart;
  const appointment = hasRpcs || hasStart ? appointmentIn(events, hasStart) : null;
  if (appointment !== null) survey.appoint(appointment.term, appointment.index);
  for (const event of events) {
    const { at, happened, line, node } = event;
    if ("message" in happened) {
      // An unreadable last line is only a truncated file, which hides nothing that came before.
      if (unreadableLine > 0 && !hasRpcs) {
        survey.markPartial({ kind: "unreadable", line: unreadableLine });
      }
      if (at !== null && !survey.restarted.has(node)) recordingEnds.set(node, line);
      hasDisks ||= happened.message.type === "Persisted";
      // The request may be among the lost steps too.
      if (!event.isUnconfirmed || !happened.message.type.endsWith("Response")) {
        survey.add(node, happened.message, line);
      }
    } else if ("state" in happened) {
      const { configuration, log, role, term } = happened.state;
      voters ??= configuration.voters;
      survey.addState(happened.state);
      const isFresh = term === 0 && log.last.index === 0;
      if (survey.receivers.has(node) || !isFresh) survey.restarted.add(node);
      if (survey.receivers.has(node) || isFresh) continue;
      if (!isRecorded || role !== "follower") survey.markPartial({ kind: "existingState", nodes: [node] });
      survey.inherit(log.last);
      resumed.push(node);
    } else if ("doubt" in happened) {
      gapBeforeDoubt = survey.whyPartial("other");
    } else if ("gap" in happened) {
      const gap = { kind: happened.gap, line };
      if (happened.gap === "possibleDuplicate") doubtfulAcks.set(line, gap);
      else if (happened.keepsMajorityRules) followerGap ??= gap;
      else survey.markPartial(gap, line);
    } else if (isStart(event)) {
      if (started.has(node) || ("marker" in happened && happened.marker === "restart")) survey.restarted.add(node);
    } else if (isUnreadable(event)) unreadableLine ||= line;
    if ("status" in happened || "sent" in happened) { for (const id of nodesOf(event)) survey.nodes.add(id); }
    if (isStart(event) || "message" in happened || "sent" in happened) started.add(node);
  }
  if (!hasDisks) recordingEnds.clear();
  for (const node of resumed) recordingEnds.set(node, 0);
  if (options.native?.isJoined) recordingEnds.clear();
  const gap = gapBeforeDoubt === undefined
    ? survey.whyPartial(isRecorded ? "recorder" : options.format === "raftfold" ? "person" : "other")
    : gapBeforeDoubt;
  return { survey, voters, gap: options.gap ?? gap, followerGap, doubtfulAcks, recordingEnds };
}

/** The rules that need to know exactly what each follower has acknowledged. */
const FOLLOWER_RULES = COMPLETE_LOG_RULES.filter((rule) => !MAJORITY_RULES.includes(rule));

/** The rules that cannot be checked where a log of `recordLog` has no header. */
export const FOLD_RULES: readonly SafetyRule[] = [...COMPLETE_LOG_RULES, "contradicts-reducer", "invariant"];

const STATE_THE_START = " If the nodes start empty, print the line `raftfold: voters A B C` before the first message.";

export abstract class RuleCheck implements GroupResult {
  readonly gap: Gap | null;
  readonly violations: GroupViolation[] = [];
  readonly deviations: Deviation[] = [];
  readonly hints: Hint[] = [];
  hostHints: readonly Hint[] = [];
  readonly leaders: GroupLeader[] = [];
  readonly skippedRules: SkippedRules[] = [];
  readonly notes: string[] = [];
  readonly omissions: string[] = [];
  hasObjection = false;
  protected readonly options: GroupOptions;
  protected readonly survey: Survey;
  protected readonly majorities: Majorities;
  protected readonly fold: LogFold;
  protected readonly sends = new LatestSends();
  protected evidence: Evidence;
  readonly #surveyed: SurveyedEvents;
  /** The violations that fewer voters would explain, each with the number of violations before it. */
  readonly #doubted: (readonly [FoundViolation, number])[] = [];
  readonly #reported = new Set<string>();
  readonly #playedLines = new Set<number>();
  #hasCreditedStart = false;
  /** The peer message that is being checked. */
  #current: PeerMessage | null = null;

  constructor(events: Events, options: GroupOptions, surveyed: SurveyedEvents) {
    const { driven, exactTerms, format, native } = options;
    const { followerGap, gap, survey, voters } = this.#surveyed = surveyed;
    this.options = options;
    this.survey = survey;
    this.gap = gap;
    const header = native === null ? undefined : voters;
    const majorities = this.majorities = new Majorities(withStatements(events, options), survey, {
      ...options,
      header,
      isRecorded: native?.isRecorded ?? false,
    });
    // A log that only states what is applied has no messages for these rules to miss.
    if (events.every(isStatement)) {
      this.notes.push("Where no message is logged, only the applied commands are compared.");
    } else if (this.gap !== null) {
      this.skip(this.gap.kind === "noHeader" ? FOLD_RULES : COMPLETE_LOG_RULES, this.gap, true);
    } else if (majorities.gap !== null) this.skip(MAJORITY_RULES, majorities.gap);
    const evidence = survey.evidence(this.gap === null, exactTerms, majorities.voters);
    this.evidence = {
      ...evidence,
      votersFor: majorities.votersFor,
      // The reducer sends entries before they are durable, and `fuzz` may crash a node in between.
      trustsAppends: !FORMATS[format].hidesLostAppends && !(format === "raftfold" && driven !== undefined),
      checksSnapshots: survey.isKnownComplete && driven?.facts.some(({ kind }) => kind === "reportsSnapshots"),
    };
    if (gap === null && followerGap !== null) this.skip(FOLLOWER_RULES, followerGap, true);
    this.fold = new LogFold(native?.disk ?? "instant", options.step ?? withQuickCampaigns(coreStep));
  }

  get nodes(): ReadonlyMap<NodeId, Node> {
    return this.fold.nodes;
  }

  get voters(): readonly NodeId[] | null {
    return this.majorities.lastVoters;
  }

  take(event: LogEvent, position: number): void {
    this.majorities.beforeEvent(event);
    if (!isStatement(event)) this.checkEvent(event, position);
    this.majorities.afterEvent(event);
  }

  finish(applied: readonly FoundViolation[]): void {
    const { violations } = this;
    // No set of voters makes a run correct that has such a violation anyway.
    if (applied.length > 0 || violations.some(({ rule }) => rule === "two-leaders" || MAJORITY_RULES.includes(rule))) {
      for (const [found, at] of this.#doubted.toReversed()) {
        violations.splice(at, 0, this.majorities.withAssumption(found));
      }
    } else if (this.#doubted.length > 0) this.hints.push(this.majorities.hintFor(this.#doubted[0][0]));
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
    if (this.options.played.has(message.from)) this.#playedLines.add(line);
    this.#current = message;
    checks();
    this.#current = null;
  }

  protected checkMessage(message: PeerMessage, line: number): void {
    this.check(message.from, message.term, line, (evidence) => checkWithVoters(evidence, message));
  }

  /** Runs a check of what `node` did in `term`. */
  protected check(node: NodeId, term: number, line: number, check: (evidence: Evidence) => CheckResult): void {
    const before = this.evidence;
    const [after, violations] = check({ ...before, line });
    if (
      violations.length > 0 && (this.#creditMissingStart(violations, line, check) || this.allowForLostLines(violations))
    ) {
      return this.check(node, term, line, check);
    }
    this.evidence = after;
    if (nodeFacts(after, node, term).hasLed && !nodeFacts(before, node, term).hasLed) {
      this.leaders.push({ term, node, line });
    }
    for (const found of violations) {
      const isMadeUp = [found, ...found.evidence].some(({ line }) => this.#playedLines.has(line));
      if (FOLLOWER_RULES.includes(found.rule) && this.#skipIfDoubtful(found)) continue;
      if (isMadeUp || this.isExcused(found, node)) continue;
      const isDoubted = MAJORITY_RULES.includes(found.rule) &&
        !check({ ...before, line, votersFor: this.majorities.fewestVotersFor })[1].some(({ rule }) =>
          rule === found.rule
        );
      if (!isDoubted) this.report(this.majorities.withAssumption(found));
      else if (this.#doubted.length < MAX_VIOLATIONS) this.#doubted.push([found, this.violations.length]);
    }
  }

  /** Weakens the evidence once a violation may be due to missing first lines. Returns whether it did so now. */
  #creditMissingStart(
    found: readonly FoundViolation[],
    line: number,
    check: (evidence: Evidence) => CheckResult,
  ): boolean {
    if (this.#hasCreditedStart || !found.some(({ rule }) => COMPLETE_LOG_RULES.includes(rule))) return false;
    const { describeLine, native } = this.options;
    if (!this.survey.mayLackStart(this.trustsStates())) return false;
    this.#hasCreditedStart = true;
    this.evidence = this.survey.creditMissingStart(this.evidence);
    const [, remaining] = check({ ...this.evidence, line });
    const excused = found.find(({ rule }) => !remaining.some((one) => one.rule === rule));
    if (excused !== undefined && !this.#playedLines.has(line)) {
      const remedy = native === null ? STATE_THE_START : "";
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

  protected omit(note: string): void {
    this.notes.push(note);
    this.omissions.push(note);
  }

  protected skip(rules: readonly SafetyRule[], gap: Gap, isPartial: boolean = false): void {
    this.skippedRules.push({ rules, gap, isPartial });
  }

  protected report(violation: GroupViolation): void {
    const { violations } = this;
    const text = this.options.names.inText(describeViolation(violation.facts));
    // Retransmissions repeat a violation, and a broken rule says more than the contradiction that comes with it.
    // In a joined run, it is chance whether the two share a line, so both are reported.
    const isRedundant = violation.rule === "contradicts-reducer" && !this.options.native?.isJoined &&
      violations.at(-1)?.line === violation.line;
    if (isRedundant || this.#reported.has(text) || violations.length >= MAX_VIOLATIONS) return;
    this.#reported.add(text);
    const reducer = this.#current === null ? null : this.#describeAlternative(this.#current);
    violations.push({ ...violation, ...reducer !== null && { reducer } });
  }

  #describeAlternative(logged: PeerMessage): string | null {
    const sender = this.nodes.get(logged.from);
    if (sender === undefined || !this.survey.receivers.has(sender.id)) return null;
    const sent = this.sends.counterpart(logged)?.message;
    if (sent !== undefined && addressed(sent) === addressed(logged)) return null;
    // An illustration's state is a guess, so only its answer to the same request is worth showing.
    const isAnswer = logged.type.endsWith("Response") && sent?.term === logged.term;
    return isAnswer || this.options.native !== null
      ? this.sends.describe(logged, sender, this.options.describeLine)
      : null;
  }
}

type NativeOptions = GroupOptions & { readonly native: NonNullable<GroupOptions["native"]> };

export class NativeCheck extends RuleCheck {
  readonly #native: NativeOptions["native"];
  readonly #recordingEnds: SurveyedEvents["recordingEnds"];
  readonly #reducerCheck: ReducerCheck;
  readonly #hostCheck: HostCheck | null;
  /** The leaders that the reducer elects, whether or not a message of theirs arrives. */
  readonly #elected: GroupLeader[] = [];
  readonly #stepped = new Set<NodeId>();
  #unexplained: { readonly message: PeerMessage; readonly line: number } | null = null;
  /** In a joined run, the highest term in which the log of each node has lost steps. */
  readonly #lostStepTerms = new Map<NodeId, number>();
  /** The latest line with a message from such a step. */
  #unconfirmedLine = 0;
  readonly #electionReview = new ElectionReview();

  constructor(events: Events, options: NativeOptions, surveyed: SurveyedEvents) {
    super(events, options, surveyed);
    const [{ describeLine, native }, { recordingEnds, survey }] = [options, surveyed];
    this.#native = native;
    this.#recordingEnds = recordingEnds;
    this.#hostCheck = native.isRecorded ? new HostCheck(native.isJoined) : null;
    this.#reducerCheck = new ReducerCheck({
      ...native,
      isComplete: () => this.evidence.assumptions.complete,
      receivers: survey.receivers,
      mayBeLost: (_, line) => line === this.#unconfirmedLine,
      sends: this.sends,
      report: (violation) => this.report(violation),
      // The replayed states of a recorded log are exact, unless it lacks lines.
      note: (text) => native.isRecorded ? this.omit(text) : this.notes.push(text),
      describeLine,
    });
  }

  protected checkEvent(event: LogEvent): void {
    const { happened, line } = event;
    if (event.isUnconfirmed) this.#allowForUnconfirmed(event);
    if ("message" in happened) this.#takeDelivery(happened.message, line);
    if ("message" in happened) this.#checkOwnVote(happened.message, line);
    if ("state" in happened) this.#checkRestart(happened.state, line);
    if ("state" in happened) this.#reducerCheck.started(happened.state, line);
    if (!this.#reducerCheck.isInSync) this.#hostCheck?.stop();
    if ("state" in happened) this.#hostCheck?.started(happened.state, line);
    this.#apply(event);
  }

  protected override trustsStates(): boolean {
    return !this.#native.isStartAssumed && !this.#reducerCheck.hasWrongStart;
  }

  override finish(applied: readonly FoundViolation[]): void {
    const { violations } = this;
    if (this.#native.isJoined) this.#review();
    if (this.options.unfolded !== undefined) this.#checkUnfolded(this.options.unfolded);
    if (violations.length === 0) this.#reducerCheck.noteUnproven();
    if (violations.some(({ rule }) => rule === "two-leaders") && this.#elected.length > 0) this.#listRivalLeaders();
    if (!this.#reducerCheck.hasWrongStart) this.#finishHostCheck();
    super.finish(applied);
    if (this.#unexplained === null || this.#reducerCheck.hasWrongStart) return;
    const { line, message } = this.#unexplained;
    if (this.#reducerCheck.isUnsent(message)) this.report(unsentMessageViolation(message, line));
    this.violations.sort((a, b) => a.line - b.line);
  }

  #finishHostCheck(): void {
    const { describeLine, linesToSeam } = this.options;
    const hints = this.#hostCheck?.finish() ?? [];
    this.hostHints = hints.filter((hint) => !missesLostReport(hint, linesToSeam));
    for (const { evidence: [{ line }], kind, message } of hints.filter((hint) => !this.hostHints.includes(hint))) {
      this.omit(
        `Lines may be lost in the rotation after ${
          describeLine(line)
        }, as copytruncate can cause. Otherwise the host ` +
          `would get the hint ${kind}: ${message}. If none is lost, concatenate the files.`,
      );
    }
  }

  /** The order of concurrent events in a joined run is arbitrary, so a proof may be complete only at its end. */
  #review(): void {
    const { violations } = this;
    this.#reducerCheck.review(this.evidence);
    for (const found of this.#electionReview.finish(this.evidence)) {
      if (!violations.some(({ line, rule }) => line === found.line && rule === found.rule)) this.report(found);
    }
    violations.sort((a, b) => a.line - b.line);
  }

  /** The rules that argue from no missing message need neither states nor an order. */
  #checkUnfolded(events: Events): void {
    if (events.length === 0) return;
    this.skip(FOLD_RULES, { kind: "unfolded", line: events.get(0).line });
    this.assume({ complete: false });
    for (const event of events) {
      const message = peerMessageOf(event);
      if (message === null || this.violations.length >= MAX_VIOLATIONS) continue;
      this.checkMessage(withChangesAsCommands(message), event.line);
    }
  }

  /** Adds the leaders that share a term with another, but have shown in no message. */
  #listRivalLeaders(): void {
    const byTerm = groupBy([...this.leaders, ...this.#elected], ({ term }) => term);
    const listed = new Set(this.leaders.map(({ node, term }) => `${node} ${term}`));
    for (const one of this.#elected) {
      if (listed.has(`${one.node} ${one.term}`) || !byTerm.get(one.term)?.some(({ node }) => node !== one.node)) {
        continue;
      }
      listed.add(`${one.node} ${one.term}`);
      this.leaders.push(one);
    }
    this.leaders.sort((a, b) => a.line - b.line);
  }

  #apply(event: LogEvent): void {
    const steps = this.fold.take(event);
    for (const step of steps) {
      this.sends.add(step);
      this.#stepped.add(event.node);
      this.#reducerCheck.stepped(step);
      this.#hostCheck?.stepped(step);
      const { configuration, id, role, term } = step.after;
      if (role === "leader" && step.before.role !== "leader") {
        this.#elected.push({ term, node: id, line: step.line });
      }
      if (configuration !== step.before.configuration) {
        this.majorities.addConfiguration(configuration);
      }
    }
    const isExact = !this.#reducerCheck.hasWrongStart;
    this.hasObjection ||= isExact && steps.some(hasObjection);
    this.options.onEvent?.(event, steps, isExact);
  }

  #takeDelivery(message: Message, line: number): void {
    if (!this.isChecked(message)) return;
    const { isJoined } = this.#native;
    this.#checkMerge(message, line);
    this.checkDelivery(message, line, () => {
      this.checkMessage(isJoined ? withChangesAsCommands(message) : message, line);
      if (isJoined) this.#electionReview.add(this.evidence, message, line === this.#unconfirmedLine);
      this.#reducerCheck.delivered(message, this.nodes.get(message.from), line);
    });
  }

  /** A node that restarts may forget a campaign, so its requests prove no vote. Its own log shows when one is stored. */
  #checkOwnVote(message: Message, line: number): void {
    if (message.type !== "RequestVoteResponse" || message.from !== message.to) return;
    const { from, term } = message;
    if (!this.#native.isJoined || !this.survey.restarted.has(from)) return;
    this.check(from, term, line, (evidence) => castVote(evidence, from, from, term));
  }

  /**
   * A log that was merged from per-node recordings is complete only until a message appears that its sender's reducer has
   * not sent: the recording has ended, or clocks are inexact. Whether that message is ever sent is decided by {@linkcode finish}.
   */
  #checkMerge(message: PeerMessage, line: number): void {
    const end = this.#recordingEnds.get(message.from);
    if (!this.evidence.assumptions.complete || end === undefined) return;
    // Snapshots are not compared with the reducer's, but they too need an election.
    const { role, term = 0 } = this.nodes.get(message.from) ?? {};
    const isUnelected = message.type === "InstallSnapshot" &&
      (term < message.term || (term === message.term && role === "candidate"));
    if (!isUnelected && !this.#reducerCheck.isUnsent(message)) return;
    if (line <= end) this.#unexplained = { message, line };
    this.#noteMissingInputs(message.from, line);
  }

  /** A node that restarts with more than the log has given it lost the end of its recording. */
  #checkRestart(state: Node, line: number): void {
    const { configuration, id, term } = state;
    this.majorities.addConfiguration(configuration);
    const before = this.#stepped.has(id) ? this.nodes.get(id) : undefined;
    if (this.#native.isJoined) {
      // Nodes that start from stored states together are covered by what the survey lets them inherit.
      const hasMore = before === undefined ? term > 0 && this.#stepped.size > 0 : hasMoreThan(state, before);
      if (hasMore) this.#allowForLostSteps(id, term, line);
    } else if (before !== undefined && this.#recordingEnds.has(id) && this.evidence.assumptions.complete) {
      if (hasMoreThan(state, before)) this.#noteMissingInputs(id, line);
    }
  }

  #allowForUnconfirmed(event: LogEvent): void {
    const message = peerMessageOf(event);
    this.#unconfirmedLine = event.line;
    if (message === null || message.type.includes("PreVote")) return;
    this.#allowForLostSteps(message.from, message.term, event.line);
  }

  /** The steps that a killed process did not log may have held any vote or acknowledgement up to `term`. */
  #allowForLostSteps(node: NodeId, term: number, line: number): void {
    const earlier = this.#lostStepTerms.get(node);
    if (earlier !== undefined && term <= earlier) return;
    this.#lostStepTerms.set(node, term);
    if (this.gap === null) this.evidence = this.survey.creditLostMessages(this.evidence, earlier ?? 0, term, node);
    // The report says where such steps are.
    if (earlier !== undefined || this.options.unfolded?.some((event) => event.node === node)) return;
    // A host that steps old states forgets steps that its log has.
    if (this.#hostCheck?.hasOldState) return;
    this.omit(
      `The log of node ${node} lacks some steps, as ${this.options.describeLine(line)} is the first to show. ` +
        "They are assumed to be correct. To lose none when a process is killed, write each line before step returns.",
    );
  }

  #noteMissingInputs(node: NodeId, line: number): void {
    this.assume({ complete: false });
    this.skip(COMPLETE_LOG_RULES, { kind: "missingInputs", nodes: [node], line });
  }
}

/** The checker skips the data of membership changes, which other logs print in several ways. `recordLog` has one way. */
function withChangesAsCommands(message: PeerMessage): PeerMessage {
  if (message.type !== "Append" || !changesMembership(message)) return message;
  return { ...message, entries: message.entries.map((entry) => ({ ...entry, type: "normal" })) };
}

/** Whether a restarted node has an entry or a commit index that it did not have `before`. */
function hasMoreThan({ commit, log: { last } }: Node, before: Node): boolean {
  // A crash may also bring back entries that an unfinished write had replaced.
  const hadEntry = before.log.matches(last.index, last.term) || last.term < before.log.last.term ||
    last.index <= before.commit;
  return !hadEntry || commit > before.commit;
}

/** The rules that rely on a node to keep its state. */
const DURABILITY_RULES: readonly SafetyRule[] = ["two-votes", "vote-for-stale-log", "acked-entry-lost"];

const MAX_DEVIATIONS_PER_KIND = 100;

/** A lost request or acknowledgement is missed within a few rounds of messages. */
const SEAM_DELIVERIES = 50;

export class ForeignCheck extends RuleCheck {
  #steps = new StepChecker();
  readonly #isTraced: boolean;
  readonly #deviationCounts = new Map<string, number>();
  /** The peers that TinyKV has destroyed. It may create them again, empty, under the same id. */
  readonly #removed = new Set<NodeId>();
  #isInDoubt = false;
  /**
   * For each unreadable event of a log of RPCs, by its position: its line, and the highest term that it can belong to.
   */
  readonly #lostTerms = new Map<number, { readonly line: number; readonly term: number }>();
  /** The highest term whose rules were relaxed for such a line. */
  #lostTerm = 0;
  /** The places so far at which lines may be lost, each with the number of deliveries before it. */
  readonly #seams: { readonly line: number; readonly deliveries: number }[] = [];
  #deliveries = 0;

  constructor(events: Events, options: GroupOptions, surveyed: SurveyedEvents) {
    super(events, options, surveyed);
    this.#isTraced = events.some(({ happened }) => "step" in happened);
    if (FORMATS[options.format].hasWholeCalls) this.#findLostTerms(events);
    if (this.gap === null) this.#allowForLostTerms();
  }

  protected checkEvent(event: LogEvent, position: number): void {
    const { at, happened, line, node } = event;
    if (this.nodes.size === 0) {
      for (const state of initialStates(this.survey)) {
        this.#apply({ node: state.id, at, line: line - 1, happened: { state } });
      }
    }
    if ("sent" in happened) this.#checkSend(happened.sent, line);
    if ("status" in happened) this.#checkStatus(node, happened.status, line);
    if ("possibleVote" in happened) this.evidence = creditVote({ ...this.evidence, line }, happened.possibleVote);
    if ("doubt" in happened) this.#doubt(happened.doubt, line);
    if ("seam" in happened) this.#seams.push({ line, deliveries: this.#deliveries });
    if ("violation" in happened) this.report(happened.violation);
    // The line may have held a step, such as a vote, that later steps depend on.
    if (isUnreadable(event)) this.#steps = new StepChecker();
    this.#creditLost(this.#lostTerms.get(position)?.term ?? 0);
    if ("step" in happened) this.#checkStep(happened.step);
    if (!("message" in happened)) return;
    for (const input of inputsFor(this.nodes, node, happened.message, this.survey.usesPreVote)) {
      this.#apply({ node: input.node, at, line, happened: input.happened });
    }
    this.#takeDelivery(happened.message, line);
  }

  protected override isExcused({ rule }: FoundViolation, node: NodeId): boolean {
    // Unless terms are exact, only the order shows which request a vote answers.
    if (rule === "two-votes" && this.#isInDoubt && !this.options.exactTerms) return true;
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
    const [[excused], { describeLine }] = [found, this.options];
    this.omit(
      `Lines may be lost before ${describeLine(seam.line)}, as copytruncate can cause. Otherwise ` +
        `${describeLine(excused.line)} would break the rule ${excused.rule}: ${describeViolation(excused.facts)}. ` +
        "If none is lost, concatenate the files.",
    );
    this.skip(COMPLETE_LOG_RULES, { kind: "rotated", line: seam.line, isOnset: true });
    this.assume({ complete: false });
    return true;
  }

  #findLostTerms(events: Events): void {
    // An unreadable last line is only a truncated file.
    const end = this.options.isReordered
      ? events.length
      : events.findLastIndex((event) => peerMessageOf(event) !== null) + 1;
    const lost = new LazyList(end, (i) => i).filter((i) => isUnreadable(events.get(i)));
    if (lost.length === 0) return;
    const relevant = events.slice(0, end).filter((event) => isUnreadable(event) || peerMessageOf(event) !== null);
    termsOfLostMessages(relevant.map(peerMessageOf)).forEach((term, i) =>
      this.#lostTerms.set(lost.get(i), { line: events.get(lost.get(i)).line, term })
    );
  }

  /** Lists the rules that unreadable lines turn off for a part of the log. */
  #allowForLostTerms(): void {
    const [first] = this.#lostTerms.values();
    if (first === undefined) return;
    const term = [...this.#lostTerms.values()].reduce((max, { term }) => Math.max(max, term), 0);
    this.skip(COMPLETE_LOG_RULES, { kind: "unreadableUpToTerm", line: first.line, term });
    // In a merged log, the line may belong earlier than it was placed.
    if (this.options.isReordered) this.#creditLost(term);
  }

  #creditLost(term: number): void {
    if (term <= this.#lostTerm || this.gap !== null) return;
    this.evidence = this.survey.creditLostMessages(this.evidence, this.#lostTerm, term);
    this.#lostTerm = term;
  }

  #apply(event: LogEvent): void {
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
    const countOf = (kind: string): number => {
      const count = (this.#deviationCounts.get(kind) ?? 0) + 1;
      this.#deviationCounts.set(kind, count);
      return count;
    };
    this.deviations.push(...deviations.filter(({ kind }) => countOf(kind) <= MAX_DEVIATIONS_PER_KIND));
    for (const found of violations) {
      if ("mistake" in found.facts && countOf(found.facts.mistake) === 1) this.report(found);
    }
  }
}

/** Decodes eraftpb's `ConfChange`: field 1 is 1 for a removal, and field 2 is the peer as a varint. */
function removedPeers(message: Message): readonly NodeId[] {
  return (message.type === "Append" ? message.entries : []).flatMap(({ data, type }) => {
    if (type === "normal" || data[0] !== 0x08 || data[1] !== 1 || data[2] !== 0x10) return [];
    const varint = [...data.subarray(3, 7)];
    return varint.slice(0, varint.findIndex((byte) => byte < 128) + 1).reduceRight(
      (id, byte) => id * 128 + byte % 128,
      0,
    );
  });
}
