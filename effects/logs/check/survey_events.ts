// A first pass over the events of a group, which finds out what the log lacks before any rule argues from that.
import type { NodeId } from "../../../core/entry.ts";
import { type Gap, Survey } from "../../checks/mod.ts";
import { appointmentIn } from "./voters.ts";
import { FORMATS } from "../events/format_traits.ts";
import { isStart } from "../runs/groups.ts";
import { nodesOf } from "../events/event_nodes.ts";
import { type Events, isUnreadable, peerMessageOf } from "../events/log_event.ts";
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
  const survey = new Survey();
  const { origin } = options;
  survey.isKnownComplete = origin.kind === "joined" || drivenRunOf(origin)?.isComplete === true;
  // A default log has little but elections, and a survey of each would only confirm that it is partial.
  if (FORMATS[options.format].isDefaultLog && options.gap !== null) survey.markPartial(options.gap);
  const doubtfulAcks = new Map<number, Gap>();
  const recordingEnds = new Map<NodeId, number>();
  const started = new Set<NodeId>();
  let voters: readonly NodeId[] | undefined;
  let gapBeforeDoubt: Gap | null | undefined;
  let followerGap: Gap | null = null;
  let unreadableLine = 0;
  let hasDisks = false;
  // In the other formats, a line may also hold a restart or a membership change, whose effect lasts.
  const hasRpcs = FORMATS[options.format].hasWholeCalls === true;
  const isRecorded = isFromRecorder(origin);
  const resumed: NodeId[] = [];
  const opening = events.find((event) => event.happened.kind === "voters" || peerMessageOf(event) !== null);
  survey.hasEarlyResponses = hasRpcs && options.isReordered;
  survey.hasStart = opening?.happened.kind === "voters";
  // A sole voter wins its election without a message.
  const first = isRecorded ? events.get(0).happened : null;
  const startsAlone = first?.kind === "state" && first.state.configuration.voters.length === 1;
  const hasStart = startsAlone || survey.hasStart;
  const appointment = hasRpcs || hasStart ? appointmentIn(events, hasStart) : null;
  if (appointment !== null) survey.appoint(appointment.term, appointment.index);
  const noteStart = (node: NodeId): void => {
    if (started.has(node)) survey.restarted.add(node);
    started.add(node);
  };
  for (const event of events) {
    const { at, happened, line, node } = event;
    switch (happened.kind) {
      case "message":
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
        started.add(node);
        break;
      case "state": {
        const { configuration, log, role, term } = happened.state;
        voters ??= configuration.voters;
        survey.addState(happened.state);
        const isFresh = term === 0 && log.last.index === 0;
        if (survey.receivers.has(node) || !isFresh) survey.restarted.add(node);
        if (survey.receivers.has(node) || isFresh) break;
        if (happened.isRepeated) survey.markPartial({ kind: "lostSteps", nodes: [node], line });
        if (!isRecorded || role !== "follower") survey.markPartial({ kind: "existingState", nodes: [node] });
        survey.inherit(log.last);
        resumed.push(node);
        break;
      }
      case "doubt":
        gapBeforeDoubt = survey.whyPartial("other");
        break;
      case "gap": {
        const gap = { kind: happened.gap, line };
        if (happened.gap === "possibleDuplicate") doubtfulAcks.set(line, gap);
        else if (happened.keepsMajorityRules) followerGap ??= gap;
        else survey.markPartial(gap, line);
        break;
      }
      case "sent":
        for (const id of nodesOf(event)) survey.nodes.add(id);
        started.add(node);
        break;
      case "status":
        if (isStart(event)) noteStart(node);
        for (const id of nodesOf(event)) survey.nodes.add(id);
        break;
      case "marker":
        if (isStart(event)) noteStart(node);
        if (happened.marker === "restart") survey.restarted.add(node);
        if (isUnreadable(event)) unreadableLine ||= line;
        break;
      case "applied":
      case "possibleChange":
      case "possibleVote":
      case "remark":
      case "rpc":
      case "seam":
      case "step":
      case "violation":
      case "voters":
        break;
      default:
        happened satisfies never;
    }
  }
  if (!hasDisks) recordingEnds.clear();
  for (const node of resumed) recordingEnds.set(node, 0);
  if (origin.kind === "joined") recordingEnds.clear();
  const author = isRecorded ? "recorder" : options.format === "raftfold" ? "person" : "other";
  const gap = gapBeforeDoubt === undefined ? survey.whyPartial(author) : gapBeforeDoubt;
  return { survey, voters, gap: options.gap ?? gap, followerGap, doubtfulAcks, recordingEnds };
}
