// An action is an edge of the state graph: one input, applied to one node, possibly with a fault. The search stores the action
// that led to each of millions of states, so it is packed into 32 bits.

/** The fault, if any, that accompanies an input. */
export type Mode = "plain" | "duplicate" | "interrupted" | "drop";

/** The two-bit code of each mode. */
export const MODE = { plain: 0, duplicate: 1, interrupted: 2, drop: 3 } as const;

const MODES: readonly Mode[] = ["plain", "duplicate", "interrupted", "drop"];

const NODE_SHIFT = 26;
const MODE_SHIFT = 30;
const INPUT_MASK = (1 << NODE_SHIFT) - 1;
const NODE_MASK = (1 << (MODE_SHIFT - NODE_SHIFT)) - 1;

/** An input applied to a node. */
interface ActionCode {
  /** The interned input. */
  readonly input: number;
  /** The host's index. */
  readonly node: number;
  /**
   * `duplicate` leaves the message in flight, `interrupted` crashes the node before it persists, `drop` discards the
   * message.
   */
  readonly mode: Mode;
}

/** Uses 26 bits for the input, 4 for the node and 2 for the mode. */
export function encodeAction(input: number, node: number, mode: typeof MODE[Mode]): number {
  return (input | (node << NODE_SHIFT) | (mode << MODE_SHIFT)) | 0;
}

export function decodeAction(code: number): ActionCode {
  return { input: code & INPUT_MASK, node: (code >>> NODE_SHIFT) & NODE_MASK, mode: MODES[code >>> MODE_SHIFT] };
}
