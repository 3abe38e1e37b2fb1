// Codes for the refusals of a handshake that a node acts on.
//
// A transport carries a refusal as one string, so the code travels at its end: `… [LostData 3]`. The sentence before it is
// for the operator and may change.
import type { NodeId } from "../../../core/entry.ts";

const CODES = [
  /** The two nodes were bootstrapped, restored or recovered separately. */
  "OtherHistory",
  /** The node runs a version that the cluster no longer admits. */
  "Outdated",
  /** The node has another data directory than the member with its id. */
  "LostData",
  /** The node's data directory is an old copy. */
  "RolledBack",
  /** The refusing node is in discovery and has no id. */
  "Discovering",
] as const;

/** Why a handshake was refused. */
export interface Refusal {
  readonly code: typeof CODES[number];
  /** The node that has the problem, which may be either end, or 0 if it has no id. */
  readonly node: NodeId;
  readonly message: string;
}

export function encodeRefusal({ code, message, node }: Refusal): string {
  return `${message} [${code} ${node}]`;
}

/** Returns undefined for a reason without a known code, such as a TLS error. */
export function decodeRefusal(reason = ""): Refusal | undefined {
  const [tag, name, node] = / \[(\w+) (\d+)\]$/.exec(reason) ?? [""];
  const code = CODES.find((code) => code === name);
  return code && { code, node: Number(node), message: reason.slice(0, -tag.length) };
}

/** Starts the reason for a failed TLS handshake, which has no code because no packet was exchanged. */
export const TLS_FAILURE = "TLS: ";

/** The answer to a probe from a node with its own certificate. Nodes of different releases compare this sentence. */
export const PROBE_REFUSED = "Discovery requires the shared peer certificate.";

/** What a node without an id answers to a member's handshake. */
export const DISCOVERING = encodeRefusal({
  code: "Discovering",
  node: 0,
  message: "The node at this address is still in discovery and has no id.",
});
