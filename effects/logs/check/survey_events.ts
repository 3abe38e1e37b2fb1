// A first pass over the events of a group, before any rule is checked. Several rules argue from a missing message, as
// in "the leader never received a majority". They hold only in a complete log, so this pass finds out what the log
// lacks.
//
// `Survey` does that for the messages. This file feeds it, and adds what the other kinds of event show: states,
// restarts, unreadable lines, and the gaps that the parser has found.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { type Gap, Survey } from "../../checks/mod.ts";
import type { LoggedState } from "../fold/state_kind.ts";
import { appointmentIn } from "./appointment.ts";
import { FORMATS } from "../events/format_traits.ts";
import { isStart } from "../runs/groups.ts";
import { nodesOf } from "../events/event_nodes.ts";
import { type Events, type Happened, isUnreadable, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import type { GroupOptions } from "./group_options.ts";
import { drivenRunOf, isFromRecorder } from "./log_origin.ts";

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
  const surveyor = new Surveyor(createSurvey(events, options), options);
  for (const event of events) surveyor.take(event);
  return surveyor.finish();
}

/** A survey with what the format, the origin and the start of the log say. */
function createSurvey(events: Events, { format, gap, isReordered, origin }: GroupOptions): Survey {
  const survey = new Survey();
  const hasWholeCalls = FORMATS[format].hasWholeCalls === true;
  survey.isKnownComplete = origin.kind === "joined" || drivenRunOf(origin)?.isComplete === true;
  // A default log has little but elections, and a survey of each would only confirm that it is partial.
  if (FORMATS[format].isDefaultLog && gap !== null) survey.markPartial(gap);
  survey.hasEarlyResponses = hasWholeCalls && isReordered;

  survey.hasStart = opensWithVoters(events);
  const hasStart = survey.hasStart || (isFromRecorder(origin) && opensWithSoleVoter(events));
  const appointment = hasWholeCalls || hasStart ? appointmentIn(events, { hasStart }) : null;
  if (appointment !== null) survey.appoint(appointment.term, appointment.index);
  return survey;
}

/** A program states its voters when it starts, so a statement before the first message shows the start of the run. */
function opensWithVoters(events: Events): boolean {
  const opening = events.find((event) => event.happened.kind === "voters" || peerMessageOf(event) !== null);
  return opening?.happened.kind === "voters";
}

/** A sole voter wins its election without a message, so it looks like an appointed leader. */
function opensWithSoleVoter(events: Events): boolean {
  const { happened } = events.get(0);
  return happened.kind === "state" && happened.state.configuration.voters.length === 1;
}

/** Feeds the events of a group to its `Survey`, and collects the other fields of `SurveyedEvents`. */
class Surveyor {
  readonly #doubtfulAcks = new Map<number, Gap>();
  readonly #recordingEnds = new Map<NodeId, number>();
  /** The nodes that have done anything, so that a further start is a restart. */
  readonly #started = new Set<NodeId>();
  /** The nodes whose first state is not empty. */
  readonly #resumed: NodeId[] = [];
  #voters: readonly NodeId[] | undefined;
  /** What was missing up to the latest `doubt` event. Undefined if there is no such event. */
  #gapBeforeDoubt: Gap | null | undefined;
  #followerGap: Gap | null = null;
  #firstUnreadableLine: number | null = null;
  /** Whether the log has `Persisted` inputs, as a recording of real nodes does. */
  #hasDisks = false;

  constructor(readonly survey: Survey, readonly options: GroupOptions) {}

  take(event: LogEvent): void {
    const { happened, line, node } = event;
    const { survey } = this;
    switch (happened.kind) {
      case "message":
        return this.#takeMessage(event, happened.message);
      case "state":
        return this.#takeState(event, happened);
      case "gap":
        return this.#takeGap(happened, line);
      case "doubt":
        this.#gapBeforeDoubt = survey.whyPartial("other");
        return;
      case "sent":
        for (const id of nodesOf(event)) survey.nodes.add(id);
        this.#started.add(node);
        return;
      case "status":
        if (isStart(event)) this.#noteStart(node);
        for (const id of nodesOf(event)) survey.nodes.add(id);
        return;
      case "marker":
        return this.#takeMarker(event, happened);
      case "applied":
      case "malformed":
      case "possibleChange":
      case "possibleVote":
      case "remark":
      case "rpc":
      case "seam":
      case "step":
      case "violation":
      case "voters":
        return;
      default:
        happened satisfies never;
    }
  }

  finish(): SurveyedEvents {
    const { options, survey } = this;
    const gap = this.#gapBeforeDoubt === undefined ? survey.whyPartial(authorOf(options)) : this.#gapBeforeDoubt;
    return {
      survey,
      voters: this.#voters,
      gap: options.gap ?? gap,
      followerGap: this.#followerGap,
      doubtfulAcks: this.#doubtfulAcks,
      recordingEnds: this.#finalRecordingEnds(),
    };
  }

  #takeMessage({ at, isUnconfirmed, line, node }: LogEvent, message: Message): void {
    const { survey } = this;
    // An unreadable line counts only once a message follows: at the end of a file, it hides nothing that came before.
    // In a log of whole calls, it hides just that call. In other formats, it may be a restart or a membership change.
    if (this.#firstUnreadableLine !== null && !FORMATS[this.options.format].hasWholeCalls) {
      survey.markPartial({ kind: "unreadable", line: this.#firstUnreadableLine });
    }
    if (at !== null && !survey.restarted.has(node)) this.#recordingEnds.set(node, line);
    this.#hasDisks ||= message.type === "Persisted";
    // If a response comes from lost steps, its request may be among them too.
    const mayLackRequest = isUnconfirmed && message.type.endsWith("Response");
    if (!mayLackRequest) survey.add(node, message, line);
    this.#started.add(node);
  }

  #takeState({ line, node }: LogEvent, { isRepeated, state }: LoggedState): void {
    const { survey } = this;
    const { configuration, log, role, term } = state;
    this.#voters ??= configuration.voters;
    survey.addState(state);
    const isFresh = term === 0 && log.last.index === 0;
    const hasReceived = survey.receivers.has(node);
    if (hasReceived || !isFresh) survey.restarted.add(node);
    if (hasReceived || isFresh) return;

    // The log begins in the middle of this node's history.
    if (isRepeated) survey.markPartial({ kind: "lostSteps", nodes: [node], line });
    const isRecordedRestart = isFromRecorder(this.options.origin) && role === "follower";
    if (!isRecordedRestart) survey.markPartial({ kind: "existingState", nodes: [node] });
    survey.inherit(log.last);
    this.#resumed.push(node);
  }

  #takeMarker(event: LogEvent, { marker }: Extract<Happened, { kind: "marker" }>): void {
    if (isStart(event)) this.#noteStart(event.node);
    if (marker === "restart") this.survey.restarted.add(event.node);
    if (isUnreadable(event)) this.#firstUnreadableLine ??= event.line;
  }

  #takeGap({ gap: kind, keepsMajorityRules }: Extract<Happened, { kind: "gap" }>, line: number): void {
    const gap = { kind, line };
    if (kind === "possibleDuplicate") this.#doubtfulAcks.set(line, gap);
    else if (keepsMajorityRules) this.#followerGap ??= gap;
    else this.survey.markPartial(gap, line);
  }

  #noteStart(node: NodeId): void {
    if (this.#started.has(node)) this.survey.restarted.add(node);
    this.#started.add(node);
  }

  #finalRecordingEnds(): ReadonlyMap<NodeId, number> {
    // The join has already marked the messages from lost steps.
    if (this.options.origin.kind === "joined") return new Map();
    const ends = this.#hasDisks ? this.#recordingEnds : new Map<NodeId, number>();
    for (const node of this.#resumed) ends.set(node, 0);
    return ends;
  }
}

function authorOf({ format, origin }: GroupOptions): "recorder" | "person" | "other" {
  if (isFromRecorder(origin)) return "recorder";
  return format === "raftfold" ? "person" : "other";
}
