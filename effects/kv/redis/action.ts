// An action is what the server must do to answer one Redis request. A command's `interpret` function returns it, and
// the connection's `Pipeline` executes it. Knowing the kind of work up front lets the pipeline run requests
// concurrently.
import type { Option } from "fp-ts/lib/Option.js";
import type { Tagged } from "../../../core/message.ts";
import type { Call } from "../engine/call.ts";
import type { RespReply } from "../engine/reply.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";

/** Replies without involving the node. */
export interface Respond extends Tagged<"Respond"> {
  readonly reply: RespReply;
}

/** A read-only call. Adjacent ones become one query. */
export interface ReadAction extends Tagged<"Read"> {
  readonly call: Call;
  readonly stale: boolean;
}

/** A plain `SET`. Adjacent ones become one proposal. */
export interface Put extends Tagged<"Put"> {
  readonly command: Extract<KvCommand, { type: "Set" }>;
}

/** Reverts a pop whose reply was not sent completely. `wasDropped` says whether the server closed the connection. */
export type PutBack = (reply: RespReply, wasDropped: boolean) => void;

/** Any other write. */
export interface Write extends Tagged<"Write"> {
  readonly putBack?: PutBack;
  readonly command: KvCommand;
  readonly reply: (reply: KvReply) => RespReply;
}

/** Runs while no other request of the connection is in flight. */
export interface RunAlone extends Tagged<"RunAlone"> {
  readonly putBack?: PutBack;
  readonly run: () => Promise<RespReply>;
}

/** Closes the connection, after an optional last reply. */
export interface Close extends Tagged<"Close"> {
  readonly reply: Option<RespReply>;
}

export type Action = Respond | ReadAction | Put | Write | RunAlone | Close;

export function respond(reply: RespReply): Action {
  return { type: "Respond", reply };
}

export function runAlone(run: () => Promise<RespReply>): RunAlone {
  return { type: "RunAlone", run };
}
