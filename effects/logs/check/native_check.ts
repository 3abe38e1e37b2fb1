// Checks a native log, which is one in raftfold's own format. Besides applying the safety rules, it replays every step
// with the reducer, and passes the steps to two other checks: `ReducerCheck` compares the logged messages with the
// reducer's, and `HostReview` looks for mistakes of the hosts and of their setup.
//
// A "joined" run was merged from the logs of several processes. One of those may have lost its last steps when it was
// killed. A message from such a step is "unconfirmed", and the evidence is weakened so that no node is blamed for it. A
// "stray" message is one that nobody sent and that no loss explains.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { hasObjection } from "../join/holes.ts";
import {
  castVote,
  changesMembership,
  COMPLETE_LOG_RULES,
  ElectionReview,
  type FoundViolation,
} from "../../checks/mod.ts";
import { endsReplay, type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { ReducerCheck, unsentMessageViolation } from "./reducer_check.ts";
import {
  type GroupLeader,
  type GroupOptions,
  type GroupResult,
  type GroupViolation,
  MAX_VIOLATIONS,
} from "./group_options.ts";
import { FOLD_RULES, RuleCheck } from "./rule_check.ts";
import type { SurveyedEvents } from "./survey_events.ts";
import type { LogStep } from "../fold/log_fold.ts";
import type { LoggedState } from "../fold/state_kind.ts";
import { LostSteps } from "../fold/host_contract/lost_steps.ts";
import { describeStray } from "./describe_stray.ts";
import { UnsentMessages, withOriginal, withStrayAsReason } from "./unsent_messages.ts";
import { isFromRecorder, isStartAssumed, type NativeOrigin } from "./log_origin.ts";
import { HostReview } from "./host_review.ts";

export class NativeCheck extends RuleCheck {
  readonly #origin: NativeOrigin;
  readonly #recordingEnds: SurveyedEvents["recordingEnds"];
  readonly #reducerCheck: ReducerCheck;
  /** Null unless a program has recorded the log. */
  readonly #hosts: HostReview | null;
  readonly #lostSteps: LostSteps | null;
  readonly #unsent: UnsentMessages;
  /** The leaders that the reducer elects, whether or not a message of theirs arrives. */
  readonly #elected: GroupLeader[] = [];
  /** The nodes that have taken a step. */
  readonly #stepped = new Set<NodeId>();
  /** A message that arrived before its sender's reducer had sent it. `finish` reports it if it is never sent. */
  #earlyMessage: { readonly message: PeerMessage; readonly line: number } | null = null;
  /** In a joined run, the highest term in which the log of each node has lost steps. */
  readonly #lostStepTerms = new Map<NodeId, number>();
  /** The nodes whose lost steps the report already accounts for. */
  readonly #explained = new Set<NodeId>();
  /** The latest line with a message from a lost step, or 0. */
  #unconfirmedLine = 0;
  readonly #electionReview = new ElectionReview();
  // These are the fields of the same names in `GroupResult`.
  #hasObjection = false;
  readonly #nodesWithLostSteps: NodeId[] = [];
  #stray: GroupResult["stray"];

  constructor(events: Events, options: GroupOptions<NativeOrigin>, surveyed: SurveyedEvents) {
    super(events, options, surveyed);
    const { describeLine, origin } = options;
    const { recordingEnds, survey } = surveyed;
    this.#origin = origin;
    const isRecorded = isFromRecorder(origin);
    this.#recordingEnds = recordingEnds;
    this.#unsent = new UnsentMessages(events, options);
    this.#lostSteps = options.numbered === undefined ? null : new LostSteps(options.numbered);
    this.#hosts = isRecorded ? new HostReview(options, this.#lostSteps) : null;
    this.#reducerCheck = new ReducerCheck({
      isRecorded,
      isStartAssumed: isStartAssumed(origin),
      isComplete: () => this.evidence.assumptions.complete,
      receivers: survey.receivers,
      mayBeLost: (_, line) => line === this.#unconfirmedLine,
      explain: ({ from }, line) => this.#explainDifference(from, line),
      sends: this.sends,
      report: (violation) => this.report(violation),
      // The replayed states of a recorded log are exact, unless it lacks lines.
      note: (text) => isRecorded ? this.omit(text) : this.notes.push(text),
      describeLine,
    });
  }

  get #isJoined(): boolean {
    return this.#origin.kind === "joined";
  }

  override result(): GroupResult {
    return {
      ...super.result(),
      hostHints: this.#hosts?.hostHints ?? [],
      deploymentHints: this.#hosts?.deploymentHints ?? [],
      isOwnReducer: this.#hosts !== null && !this.#reducerCheck.hasDifference,
      shell: this.#hosts?.shell,
      duplicateId: this.#hosts?.duplicateId,
      hasObjection: this.#hasObjection,
      nodesWithLostSteps: this.#nodesWithLostSteps,
      stray: this.#stray,
      jointRestartLine: this.#hosts?.jointRestartLine,
    };
  }

  protected checkEvent(event: LogEvent): void {
    const { happened, line } = event;
    this.#hosts?.takeEvent(event, this.nodes.get(event.node));
    if (event.isUnconfirmed) this.#allowForUnconfirmed(event);
    if (happened.kind === "state") this.#takeState(happened, line);
    if (endsReplay(event)) {
      this.omit(
        `The replay ends at ${this.options.describeLine(line)}, because it cannot repeat that call of step. ` +
          "Fix it, and record the run again.",
      );
    }
    if (happened.kind === "message") {
      this.#takeDelivery(happened.message, line);
      this.#checkOwnVote(happened.message, line);
    }
    this.#stopHostCheckAfterDifference();
    this.#replay(event);
  }

  protected override trustsStates(): boolean {
    return !isStartAssumed(this.#origin) && !this.#reducerCheck.hasWrongStart;
  }

  protected override report(violation: GroupViolation): void {
    if (violation.facts.kind === "unsent-message") this.#unsent.addProven(violation.line);
    super.report(violation);
  }

  override finish(applied: readonly FoundViolation[]): void {
    const { violations } = this;
    if (this.#isJoined) this.#review();
    if (this.options.unfolded !== undefined) this.#checkUnfolded(this.options.unfolded);
    if (violations.length === 0) this.#reducerCheck.noteUnproven();
    if (violations.some(({ rule }) => rule === "two-leaders") && this.#elected.length > 0) {
      this.leaders.push(...unlistedRivals(this.leaders, this.#elected));
      this.leaders.sort((a, b) => a.line - b.line);
    }

    this.hasLostSteps ||= this.#lostSteps?.hasAny ?? false;
    const { hasDifference, hasWrongStart } = this.#reducerCheck;
    const unchecked = this.#hosts?.finish({ hasDifference, hasWrongStart, hasLostSteps: this.hasLostSteps }) ?? [];
    for (const note of unchecked) this.omit(note);

    super.finish(applied);
    this.#reportIfNeverSent();
    if (isFromRecorder(this.#origin)) this.#traceStray();
  }

  #takeState(logged: LoggedState, line: number): void {
    this.#checkRestart(logged, line);
    this.#reducerCheck.started(logged.state, line);
    this.#stopHostCheckAfterDifference();
    this.#hosts?.started(logged, line);
  }

  /** Once a message differs from the reducer, the replayed states may be wrong, and would blame a correct host. */
  #stopHostCheckAfterDifference(): void {
    if (this.#reducerCheck.hasDifference) this.#hosts?.stopHostCheck();
  }

  #reportIfNeverSent(): void {
    if (this.#earlyMessage === null || this.#reducerCheck.hasWrongStart) return;
    const { line, message } = this.#earlyMessage;
    if (this.#reducerCheck.isUnsent(message)) this.report(unsentMessageViolation(message, line));
    this.violations.sort((a, b) => a.line - b.line);
  }

  /** Shows the first stray message with the violation that it has caused, or else in a note. */
  #traceStray(): void {
    const { options: { describeLine, hasLostNumbers, isNumbered }, skippedRules, violations } = this;
    const proven = this.#unsent.strayBehind(violations);
    const stray = proven ?? this.#unsent.firstUnexplained();
    this.#stray = stray;
    if (stray === undefined) return;
    if (proven === undefined) {
      this.omit(describeStray(stray, describeLine));
    } else {
      const i = violations.findIndex(({ line }) => line >= stray.line);
      if (i >= 0) violations[i] = withOriginal(violations[i], stray, describeLine);
    }
    if (!isNumbered || hasLostNumbers) return;
    for (const [i, skipped] of skippedRules.entries()) skippedRules[i] = withStrayAsReason(skipped, stray);
  }

  /** Returns whether the report has a better explanation for an unsent message than omitted inputs. */
  #explainDifference(sender: NodeId, line: number): boolean {
    if (this.#unsent.addIfUnexplained(sender, line)) return true;
    const mayBeExported = isFromRecorder(this.#origin) && this.#recordingEnds.has(sender) && this.#stepped.has(sender);
    if (!mayBeExported || !this.#unsent.hasEnded(sender, line)) return false;
    this.#nodesWithLostSteps.push(sender);
    this.omit(
      `The recording of node ${sender} ends before it sends the message at ${this.options.describeLine(line)}. ` +
        "A node that crashes or is still running may not have written its last steps.",
    );
    return true;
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

  /** Checks the messages of steps that could not be replayed, by the rules that need neither states nor an order. */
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

  /** Replays the event with the reducer. */
  #replay(event: LogEvent): void {
    const steps = this.fold.take(event);
    for (const step of steps) this.#takeStep(event.node, step);
    const isExact = !this.#reducerCheck.hasWrongStart;
    this.#hasObjection ||= isExact && steps.some(hasObjection);
    this.options.onEvent?.(event, steps, isExact);
  }

  #takeStep(node: NodeId, step: LogStep): void {
    const { after, before, line, message } = step;
    this.sends.add(step);
    if (!this.#stepped.has(node)) {
      this.#stepped.add(node);
      this.#unsent.addFirstState(before);
    }
    this.#reducerCheck.stepped(step);
    // A message of unknown origin may contradict a node whose host has made no mistake.
    if (this.#unsent.hasUnexplained && isFromPeer(message) && hasObjection(step)) this.#hosts?.stopHostCheck();
    this.#hosts?.stepped(step);

    if (after.role === "leader" && before.role !== "leader") {
      this.#elected.push({ term: after.term, node: after.id, line });
    }
    if (after.configuration !== before.configuration) this.majorities.addConfiguration(after.configuration);
  }

  #takeDelivery(message: Message, line: number): void {
    if (!this.isChecked(message)) return;
    const isJoined = this.#isJoined;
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
    if (!this.#isJoined || !this.survey.restarted.has(from)) return;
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
    const isUnelected = message.type === "InstallSnapshot" &&
      !hasFinishedElection(this.nodes.get(message.from), message.term);
    if (!isUnelected && !this.#reducerCheck.isUnsent(message)) return;
    if (line <= end) this.#earlyMessage = { message, line };
    this.#noteMissingInputs(message.from, line);
  }

  /** A node that restarts with more than the log has given it lost the end of its recording. */
  #checkRestart({ isRepeated, state }: LoggedState, line: number): void {
    const { configuration, id, term } = state;
    this.majorities.addConfiguration(configuration);
    const before = this.#stepped.has(id) ? this.nodes.get(id) : undefined;
    if (!this.#isJoined) {
      const mayHaveLostEnd = this.#recordingEnds.has(id) && this.evidence.assumptions.complete;
      if (before !== undefined && mayHaveLostEnd && hasMoreThan(state, before)) this.#noteMissingInputs(id, line);
      return;
    }
    // Nodes that start from stored states together are covered by what the survey lets them inherit.
    const joinsLateWithState = term > 0 && this.#stepped.size > 0;
    const hasUnloggedState = before === undefined ? joinsLateWithState : hasMoreThan(state, before);
    if (!hasUnloggedState && !isRepeated) return;
    this.#allowForLostSteps(id, term, line);
    this.#noteLostSteps(id, this.#unsent.explainByRestart(id) ?? line);
  }

  /** The event delivers a message that its sender's log does not show, so that log may have lost steps. */
  #allowForUnconfirmed(event: LogEvent): void {
    const message = peerMessageOf(event);
    this.#unconfirmedLine = event.line;
    if (message !== null) this.#lostSteps?.addSign(message.from, event.line);
    if (message === null || message.type.includes("PreVote")) return;
    const { from, term } = message;
    this.#allowForLostSteps(from, term, event.line);
    if (this.#explained.has(from)) return;
    if (this.#hosts?.hasOldState || !this.#unsent.addIfUnexplained(from, event.line)) {
      this.#noteLostSteps(from, event.line);
    }
  }

  /** The steps that a killed process did not log may have held any vote or acknowledgement up to `term`. */
  #allowForLostSteps(node: NodeId, term: number, line: number): void {
    this.#lostSteps?.addSign(node, line);
    // A gap may hold entries that no remaining message shows, so no credit can be computed for it.
    if (this.options.numbered?.hasLostLines && this.evidence.assumptions.complete) {
      this.assume({ complete: false });
      this.skip(COMPLETE_LOG_RULES, { kind: "lostSteps", nodes: [node], line });
    }
    const earlier = this.#lostStepTerms.get(node);
    if (earlier !== undefined && term <= earlier) return;
    this.#lostStepTerms.set(node, term);
    if (this.gap === null) this.evidence = this.survey.creditLostMessages(this.evidence, earlier ?? 0, term, node);
  }

  #noteLostSteps(node: NodeId, line: number): void {
    if (this.#explained.has(node)) return;
    this.#explained.add(node);
    // Another note already says where lines are lost, or which steps could not be replayed.
    const { hasLostNumbers, unfolded } = this.options;
    if (hasLostNumbers || unfolded?.some((event) => event.node === node)) return;
    // A host that steps old states forgets steps that its log has.
    if (this.#hosts?.hasOldState) return;
    this.#nodesWithLostSteps.push(node);
    this.omit(
      `The log of node ${node} lacks some steps, as ${this.options.describeLine(line)} is the first to show. ` +
        "They are assumed to be correct. To lose none when a process is killed, write each line before step returns. " +
        "After a pod has restarted, put the output of kubectl logs --previous first.",
    );
  }

  #noteMissingInputs(node: NodeId, line: number): void {
    this.assume({ complete: false });
    this.skip(COMPLETE_LOG_RULES, { kind: "missingInputs", nodes: [node], line });
  }
}

/** The `elected` leaders that share a term with another leader, but are not `listed`, because no message shows them. */
function unlistedRivals(listed: readonly GroupLeader[], elected: readonly GroupLeader[]): readonly GroupLeader[] {
  const byTerm = groupBy([...listed, ...elected], ({ term }) => term);
  const known = new Set(listed.map(({ node, term }) => `${node} ${term}`));
  const rivals: GroupLeader[] = [];
  for (const leader of elected) {
    const key = `${leader.node} ${leader.term}`;
    const hasRival = byTerm.get(leader.term)?.some(({ node }) => node !== leader.node);
    if (known.has(key) || !hasRival) continue;
    known.add(key);
    rivals.push(leader);
  }
  return rivals;
}

/** Whether the replayed node has reached `term`, and is no longer campaigning in it. */
function hasFinishedElection(node: Node | undefined, term: number): boolean {
  const { role, term: reached = 0 } = node ?? {};
  return reached > term || (reached === term && role !== "candidate");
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
