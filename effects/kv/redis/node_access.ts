// What the parts of the Redis server share for reaching the Raft node: its interface, its time, and the conversion of
// its errors and script logs.
import * as O from "fp-ts/lib/Option.js";
import { type Clock, dateOf } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { ProposeError, RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { ErrorReply } from "../engine/reply.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import type { ScriptLog } from "../machine/events.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import { type ClientAddress, proposeError, type RequestKind } from "./error_replies.ts";

/** The node behind a Redis server. */
export type RespNode =
  & Pick<
    RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>,
    "id" | "propose" | "read" | "status" | "transferLeadership" | "changeMembers" | "compact" | "repairFrom" | "watch"
  >
  & Partial<Pick<RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>, "openSession">>
  & {
    /** The cluster's time in Unix milliseconds. Default: the server's clock. */
    now?(): number;
  };

export interface NodeAccess {
  readonly node: RespNode;
  readonly clock: Clock;
  /** Where clients reach a node, for `NOTLEADER`. */
  readonly clientAddress?: ClientAddress;
  readonly logger?: Logger;
}

export function clusterTime({ clock, node }: NodeAccess): number {
  return node.now?.() ?? dateOf(clock);
}

export function errorOf(
  cause: ProposeError,
  { clientAddress = () => O.none }: NodeAccess,
  kind: RequestKind,
): ErrorReply {
  return proposeError(cause, kind, clientAddress);
}

export function writeLogs({ logger }: NodeAccess, logs: readonly ScriptLog[] = []): void {
  for (const { level, text } of logs) logger?.log(level, "Script output", { text });
}
