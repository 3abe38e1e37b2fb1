// Draws steps of a timeline as a sequence diagram for Mermaid.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Effect } from "../../../core/outbox.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { NON_NEGATIVE } from "../../base/options/types.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { Delivery, Timeline, TimelineStep } from "../timeline/timeline.ts";
import { describeMessage, describeObjection, describeRoleChange, detailsOf } from "../../describe/describe.ts";

/** Which steps to draw. */
export interface DiagramRange {
  /** The first step. Default: 1. */
  readonly from?: number;
  /** The last step. Default: the end of the timeline. */
  readonly to?: number;
}

const RANGE_OPTIONS: OptionTable<DiagramRange> = { from: NON_NEGATIVE, to: NON_NEGATIVE };

/** Returns the lines of a Mermaid sequence diagram of the steps in `range`. */
export function sequenceDiagram(timeline: Timeline, range: DiagramRange = {}): readonly string[] {
  const { from = 1, to = timeline.length } = decodeOrThrow(range, RANGE_OPTIONS);
  const unrecorded = new Set<NodeId>();
  const lines: string[] = [];
  for (let number = from; number <= Math.min(to, timeline.length); number++) {
    const step = timeline.step(number);
    lines.push(...drawInput(timeline, step, unrecorded), ...drawEffects(step), ...drawUnreceived(timeline, step, to));
  }
  const participants = [...timeline.nodes, ...unrecorded].sort((a, b) => a - b).map((id) => {
    return `participant n${id} as node ${id}${unrecorded.has(id) ? " (no recording)" : ""}`;
  });
  return ["sequenceDiagram", ...[...participants, ...lines].map((line) => `  ${line}`)];
}

/** Draws a step's input: an arrow for a peer message, or a note for a host request. */
function drawInput(timeline: Timeline, step: TimelineStep, unrecorded: Set<NodeId>): readonly string[] {
  const { message, node, number } = step;
  if (isFromPeer(message)) {
    const { from } = message;
    if (!timeline.nodes.includes(from)) unrecorded.add(from);
    return [
      `n${from}->>n${node}: ${escapeMermaid(`${number}. ${messageLabel(message)}${deliverySuffix(timeline, step)}`)}`,
    ];
  }
  switch (message.type) {
    case "Propose":
    case "Campaign":
    case "TransferLeader":
    case "ReadIndex":
    case "ForgetLeader":
    case "Unreachable":
    case "SnapshotStatus":
    case "SnapshotAvailable":
    case "ApplyConfChange":
    case "Compact":
      return [note(node, `${number}. ${describeMessage(message)}`)];
    default: // ticks, disk completions and self-acknowledgements are omitted
      return [];
  }
}

function deliverySuffix(timeline: Timeline, { cause, number }: TimelineStep): string {
  if (cause === null) return "";
  const found = timeline.step(cause).deliveries.find(({ received, duplicates }) => {
    return received === number || duplicates.includes(number);
  });
  if (found === undefined) return "";
  if (found.duplicates.includes(number)) return " (duplicate)";
  return found.fate === "late" ? " (late)" : "";
}

/** Draws notes for role changes, applied entries, snapshots and faults. */
function drawEffects({ node, number, outbox }: TimelineStep): readonly string[] {
  return outbox.flatMap((effect: Effect): readonly string[] => {
    switch (effect.type) {
      case "RoleChanged":
        return [note(node, `${number}. ${describeRoleChange(effect)}`)];
      case "Apply": {
        const [first] = effect.entries;
        const last = effect.entries[effect.entries.length - 1];
        return [
          note(
            node,
            `${number}. applies ${first.index === last.index ? first.index : `${first.index} to ${last.index}`}`,
          ),
        ];
      }
      case "RestoreSnapshot":
        return [note(node, `${number}. restores the snapshot at ${effect.snapshot.index}`)];
      case "Refused":
      case "Fault":
        return [
          note(
            node,
            `${number}. ${effect.type === "Fault" ? "fault" : "refused"}: ${describeObjection(effect.reason)}`,
          ),
        ];
      default: // other effects appear as later messages
        return [];
    }
  });
}

/** Draws the messages that are never received, or are received after the last drawn step. */
function drawUnreceived(timeline: Timeline, { deliveries, node, number }: TimelineStep, to: number): readonly string[] {
  return deliveries.flatMap((delivery: Delivery): readonly string[] => {
    const { message, received } = delivery;
    if (!isFromPeer(message) || !timeline.nodes.includes(delivery.to)) return [];
    const { fate } = delivery;
    if (fate === "lost" || fate === "down") {
      const label = escapeMermaid(
        `${number}. ${messageLabel(message)} (${delivery.ignored === undefined ? fate : "ignored"})`,
      );
      return [
        `n${node}-xn${delivery.to}: ${label}`,
      ];
    }
    if (received === null || received <= to) return [];
    const label = escapeMermaid(`${number}. ${messageLabel(message)} (arrives in step ${received})`);
    return [
      `n${node}--)n${delivery.to}: ${label}`,
    ];
  });
}

function messageLabel(message: Extract<Message, { readonly from: NodeId }>): string {
  const details = detailsOf(message);
  return `${message.type}, term ${message.term}${details === "" ? "" : `: ${details}`}`;
}

function note(node: NodeId, text: string): string {
  return `Note over n${node}: ${escapeMermaid(text)}`;
}

function escapeMermaid(text: string): string {
  return text.replace(/[#;<>{}%]/g, (character) => `#${character.charCodeAt(0)};`).replace(/\s+/g, " ");
}
