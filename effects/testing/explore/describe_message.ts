// Describes messages and configuration changes as noun phrases, for the sentences of a trace (`describe_action.ts`).
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { decodeConfChange } from "../../../core/conf_change_bytes.ts";
import type { ConfChange } from "../../../core/conf_change.ts";
import { type Entry, isConfChange } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";

/** Describes a message in a few words. */
export function describeMessage(message: PeerMessage): string {
  const { from, term } = message;
  switch (message.type) {
    case "Append":
      return `the Append of node ${from} in term ${term} ` +
        `(${describeEntries(message.entries)} after ${message.prev.index}, ` +
        `commit ${message.commit})`;
    case "AppendResponse":
      return O.isSome(message.hint)
        ? `the rejection of ${message.index} by node ${from} in term ${term}`
        : `the acknowledgement of ${message.index} by node ${from} in term ${term}`;
    case "RequestVote":
    case "RequestPreVote":
      return `the ${message.type} of node ${from} for term ${term}`;
    case "RequestVoteResponse":
    case "RequestPreVoteResponse":
      return `the ${message.granted ? "granted" : "refused"} ` +
        `${message.type === "RequestVoteResponse" ? "vote" : "pre-vote"} of node ${from} in term ${term}`;
    case "Heartbeat":
      return `the heartbeat of node ${from} in term ${term} (commit ${message.commit})`;
    case "HeartbeatResponse":
      return `the heartbeat response of node ${from} in term ${term}`;
    case "InstallSnapshot":
      return `the snapshot of node ${from} in term ${term} (up to ${message.snapshot.index})`;
    case "ForwardedPropose":
      return `the proposal forwarded by node ${from}`;
    case "ForwardedReadIndex":
      return `the read forwarded by node ${from}`;
    case "ReadIndexResponse":
      return `the read response of node ${from} (index ${message.index})`;
    case "ForwardedTransferLeader":
      return `the transfer to ${message.transferee} forwarded by node ${from}`;
  }
  return `the ${message.type} of node ${from} in term ${term}`;
}

function describeEntries(entries: readonly Entry[]): string {
  if (entries.length === 0) return "nothing";
  return entries.map((entry) => `${entry.index}/${entry.term}${describeContent(entry)}`).join(", ");
}

function describeContent(entry: Entry): string {
  if (isConfChange(entry)) {
    const change = decodeConfChange(entry);
    return ` ${E.isRight(change) ? describeChange(change.right) : "?"}`;
  }
  return entry.data.length === 0 ? "" : ` [${entry.data}]`;
}

export function describeChange({ changes, transition }: ConfChange): string {
  const words = changes.length === 0 ? "leave the joint configuration" : changes.map(({ type, id }) => `${type} ${id}`);
  return `${words}${transition === "auto" ? "" : ` through a joint configuration`}`;
}
