// The way out after a node has refused its state. The error prints a value `NODE@CODE`, with which the operator chooses the
// state of one node. NODE then passes that one error, and every other node of its cluster copies its state, once.
//
// The code has two parts. The first identifies the cluster, because one environment may serve several. The second
// identifies the error, so that a forgotten variable does not accept the next mistake.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";

export interface Choice {
  readonly node: NodeId;
  readonly code: string;
}

const CLUSTER_DIGITS = 4;
const ERROR_DIGITS = 6;
const CHOICE = /^([1-9]\d{0,14})@([0-9a-f]{10})$/;

export function parseChoice(text: string): Option<Choice> {
  const [, node, code] = CHOICE.exec(text) ?? [];
  return code === undefined ? O.none : O.some({ node: Number(node), code });
}

export function formatChoice({ code, node }: Choice): string {
  return `${node}@${code}`;
}

/** `error` is any text that distinguishes this error from others. */
export function codeOf(cluster: string, error: string): string {
  return digitsOf(cluster, CLUSTER_DIGITS) + digitsOf(error, ERROR_DIGITS);
}

export function isForCluster({ code }: Choice, cluster: string): boolean {
  return code.startsWith(digitsOf(cluster, CLUSTER_DIGITS));
}

/** The first hexadecimal digits of the text's FNV-1a hash. */
function digitsOf(text: string, count: number): string {
  let hash = 0x811c9dc5;
  // Without further rounds, the last character would hardly affect the first digits.
  for (const char of `${text}....`) hash = Math.imul(hash ^ char.charCodeAt(0), 0x01000193);
  return (hash >>> 0).toString(16).padStart(8, "0").slice(0, count);
}
