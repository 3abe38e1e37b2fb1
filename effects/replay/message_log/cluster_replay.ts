/**
 * Replays the events of one cluster through the safety checker and the reducer.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { initialStates, inputsFor } from "../foreign/illustration.ts";
import { isFromPeer } from "../run/message_origin.ts";
import type { Reducer } from "../run/run.ts";
import { checkMessage } from "../safety/check_message.ts";
import { type Evidence, nodeFacts } from "../safety/evidence.ts";
import { COMPLETE_LOG_RULES, MAJORITY_RULES, type SafetyViolation } from "../safety/rules.ts";
import type { Survey } from "../safety/survey.ts";
import { addressed } from "../timeline/describe.ts";
import type { LogEvent } from "./log_event.ts";
import { LogFold, type LogStep } from "./log_fold.ts";
import type { LogOutline } from "./outline.ts";
import { LatestSends, ReducerCheck, unsentMessageViolation } from "./reducer_check.ts";
import type { LogReport, LogViolation } from "./report.ts";

/** Checking stops after this many violations. */
export const MAX_VIOLATIONS = 100;

export interface ReplayHooks {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
  /** Called for each state and reducer input. `isExact` is false if the steps only illustrate the log. */
  readonly onEvent?: (event: LogEvent, steps: readonly LogStep[], isExact: boolean) => void;
}

/** The parts of a report that accumulate over all clusters of a log. */
export interface Results {
  readonly violations: (SafetyViolation & Pick<LogViolation, "reducer">)[];
  readonly leaders: LogReport["leaders"][number][];
  readonly skippedRules: LogReport["skippedRules"][number][];
  readonly notes: string[];
}

export class ClusterReplay {
  readonly #survey: Survey;
  readonly #recordingEnds: LogOutline["recordingEnds"];
  readonly #results: Results;
  readonly #hooks: ReplayHooks;
  readonly #fold: LogFold;
  readonly #sends = new LatestSends();
  /** Null if the reducer only illustrates the log. */
  readonly #reducerCheck: ReducerCheck | null;
  readonly #reported = new Set<string>();
  #unexplained: { readonly message: PeerMessage; readonly line: number } | null = null;
  #evidence: Evidence;
  /** The peer message that is being checked. */
  #current: PeerMessage | null = null;

  constructor(outline: LogOutline, survey: Survey, results: Results, hooks: ReplayHooks) {
    const { disk, format, isIllustration, isRecorded, voters } = outline;
    const gap = format === "etcd-trace"
      ? "a trace omits the terms and data of entries"
      : survey.whyPartial(format === "raftfold" && !isRecorded);
    if (gap !== null) results.skippedRules.push({ rules: COMPLETE_LOG_RULES, reason: `the log is partial (${gap})` });
    else if (survey.membershipChangeLine !== null) {
      results.skippedRules.push({
        rules: MAJORITY_RULES,
        reason: `membership may change from line ${survey.membershipChangeLine} on`,
      });
    }
    this.#survey = survey;
    this.#recordingEnds = outline.recordingEnds;
    this.#results = results;
    this.#hooks = hooks;
    this.#evidence = survey.evidence(gap === null, format === "raftfold" || format === "etcd-trace", voters);
    this.#fold = new LogFold(disk, hooks.step);
    this.#reducerCheck = isIllustration ? null : new ReducerCheck({
      isComplete: () => this.#evidence.assumptions.complete,
      isRecorded,
      isStartAssumed: outline.isStartAssumed,
      receivers: survey.receivers,
      sends: this.#sends,
      report: (violation) => this.#report(violation),
      note: (text) => results.notes.push(text),
    });
  }

  get nodes(): ReadonlyMap<NodeId, Node> {
    return this.#fold.nodes;
  }

  take(event: LogEvent): void {
    const { at, happened, line, node } = event;
    // A trace logs a send before the fsync that the message waits for, so a crash may have cancelled it.
    if ("sent" in happened && !this.#survey.restarted.has(node)) this.#check(happened.sent, line);
    if (this.#reducerCheck !== null) {
      if ("message" in happened) this.#check(happened.message, line);
      if ("state" in happened) this.#reducerCheck.started(happened.state, line);
      return this.#apply(event);
    }
    if (this.nodes.size === 0) {
      for (const state of initialStates(this.#survey)) {
        this.#apply({ node: state.id, at, line: line - 1, happened: { state } });
      }
    }
    if (!("message" in happened)) return;
    for (const input of inputsFor(this.nodes, node, happened.message, this.#survey.usesPreVote)) {
      this.#apply({ node: input.node, at, line, happened: input.happened });
    }
    this.#check(happened.message, line);
  }

  /** Call after the last event. */
  finish(): void {
    if (this.#unexplained === null || this.#reducerCheck?.hasWrongStart !== false) return;
    const { line, message } = this.#unexplained;
    if (this.#reducerCheck.isUnsent(message)) this.#report(unsentMessageViolation(message, line));
    this.#results.violations.sort((a, b) => a.line - b.line);
  }

  #apply(event: LogEvent): void {
    const steps = this.#fold.take(event);
    for (const step of steps) {
      this.#sends.add(step);
      this.#reducerCheck?.stepped(step);
    }
    this.#hooks.onEvent?.(event, steps, this.#reducerCheck?.hasWrongStart === false);
  }

  #check(message: Message, line: number): void {
    if (this.#results.violations.length >= MAX_VIOLATIONS) return;
    if (isFromPeer(message)) this.#checkMerge(message, line);
    const before = this.#evidence;
    const [after, violations] = checkMessage(before, message, line);
    this.#evidence = after;
    if (!isFromPeer(message)) return;
    const { from, term } = message;
    if (nodeFacts(after, from, term).hasLed && !nodeFacts(before, from, term).hasLed) {
      this.#results.leaders.push({ term, node: from, line });
    }
    this.#current = message;
    for (const violation of violations) this.#report(violation);
    this.#reducerCheck?.delivered(message, this.nodes.get(from), line);
    this.#current = null;
  }

  /**
   * A log that was merged from per-node recordings is complete only until a recording ends, or until a message precedes
   * its send, which inexact clocks can cause. Whether that message is ever sent is decided by {@linkcode finish}.
   */
  #checkMerge(message: PeerMessage, line: number): void {
    const { assumptions } = this.#evidence;
    const end = this.#recordingEnds.get(message.from);
    if (!assumptions.complete || end === undefined || (line <= end && !this.#reducerCheck?.isUnsent(message))) return;
    if (line <= end) this.#unexplained = { message, line };
    this.#evidence = { ...this.#evidence, assumptions: { ...assumptions, complete: false } };
    const reason = `inputs of node ${message.from} may be missing or out of order from line ${line} on`;
    this.#results.skippedRules.push({ rules: COMPLETE_LOG_RULES, reason });
  }

  #report(violation: SafetyViolation): void {
    const { violations } = this.#results;
    // Retransmissions repeat a violation, and a broken rule says more than the contradiction that comes with it.
    const isRedundant = violation.rule === "contradicts-reducer" && violations.at(-1)?.line === violation.line;
    if (isRedundant || this.#reported.has(violation.message) || violations.length >= MAX_VIOLATIONS) return;
    this.#reported.add(violation.message);
    const reducer = this.#current === null ? null : this.#describeAlternative(this.#current);
    violations.push(reducer === null ? violation : { ...violation, reducer });
  }

  #describeAlternative(logged: PeerMessage): string | null {
    const sender = this.nodes.get(logged.from);
    if (sender === undefined || !this.#survey.receivers.has(sender.id)) return null;
    const sent = this.#sends.counterpart(logged);
    return sent !== undefined && addressed(sent.message) === addressed(logged)
      ? null
      : this.#sends.describe(logged, sender);
  }
}
