// Packs the action between two states into 32 bits.

/** The fault, if any, that accompanies an input. */
export type Mode = "plain" | "duplicate" | "interrupted" | "drop";

const MODES: readonly Mode[] = ["plain", "duplicate", "interrupted", "drop"];

/** An input applied to a node. */
export interface ActionCode {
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
export function encodeAction(input: number, node: number, mode: 0 | 1 | 2 | 3): number {
  return (input | (node << 26) | (mode << 30)) | 0;
}

export function decodeAction(code: number): ActionCode {
  return { input: code & 0x3ffffff, node: (code >>> 26) & 15, mode: MODES[code >>> 30] };
}

/** Encodes the same action with its input replaced, as after a permutation of node IDs. */
export function encodeWithInput({ node, mode }: Omit<ActionCode, "input">, input: number): number {
  switch (mode) {
    case "plain":
      return encodeAction(input, node, 0);
    case "duplicate":
      return encodeAction(input, node, 1);
    case "interrupted":
      return encodeAction(input, node, 2);
    case "drop":
      return encodeAction(input, node, 3);
  }
}
