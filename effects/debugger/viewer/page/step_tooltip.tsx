// The tooltip that summarizes the step under the pointer. Steps are numbered from 1, and 0 means no step.
import type { JSX } from "preact";
import { STEP_FLAGS } from "../../timeline/timeline.ts";
import { MESSAGE_TYPES } from "../../../wire/message_table.ts";
import type { Branch } from "../protocol.ts";
import { formatTime } from "./format_time.ts";

/** A tooltip's text and position. */
export interface Tooltip {
  readonly text: string;
  /** The offset from the nearer horizontal edge. */
  readonly side: Readonly<{ left: string } | { right: string }>;
  readonly top: number;
}

const FLAG_LABELS: readonly (readonly [flag: number, word: string])[] = [
  [STEP_FLAGS.role, "role, term or leader changes"],
  [STEP_FLAGS.commit, "commits"],
  [STEP_FLAGS.snapshot, "snapshot"],
  [STEP_FLAGS.configuration, "configuration"],
  [STEP_FLAGS.rejected, "rejected"],
  [STEP_FLAGS.fault, "refused"],
  [STEP_FLAGS.lost, "something it sent was lost"],
];

/** The tooltip for a step, or null if there is no step. */
export function tooltipAt(branch: Branch | null, number: number, event: PointerEvent, width: number): Tooltip | null {
  if (branch === null || number === 0) return null;
  const { columns, names } = branch;
  const at = number - 1;
  const time = columns.at[at];
  const parts = [
    `Step ${number.toLocaleString("en")}`,
    `node ${names[columns.node[at]]}`,
    describeInput(branch, at),
    ...Number.isNaN(time) ? [] : [formatTime(time, columns.at[0])],
    ...FLAG_LABELS.flatMap(([flag, word]) => (columns.flags[at] & flag) === 0 ? [] : [word]),
  ];
  const side = event.offsetX < width / 2
    ? { left: `${event.offsetX + 12}px` }
    : { right: `${width - event.offsetX + 12}px` };
  return { text: parts.join(" · "), side, top: event.offsetY + 14 };
}

/** The type of a step's message, with its sender if that is another node. `at` is the step's position in the columns. */
function describeInput({ columns, names }: Branch, at: number): string {
  const type = MESSAGE_TYPES.name(columns.message[at]) ?? "";
  const cause = columns.cause[at];
  const isFromPeer = cause > 0 && columns.node[cause - 1] !== columns.node[at];
  return isFromPeer ? `${type} from ${names[columns.node[cause - 1]]}` : type;
}

/** Hidden from screen readers, because the step panel has the same information. */
export function TooltipBox({ hint }: { hint: Tooltip | null }): JSX.Element | null {
  if (hint === null) return null;
  return <div class="hint" aria-hidden="true" style={{ ...hint.side, top: `${hint.top}px` }}>{hint.text}</div>;
}
