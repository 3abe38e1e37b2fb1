// Rejects requests that the connection's state does not allow. Many clients ignore the reply to `SELECT`, so after a
// rejected `SELECT`, data commands are rejected too. Otherwise they would write to the wrong database.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { error, type ErrorReply } from "../engine/reply.ts";
import { type Action, answer } from "./action.ts";
import { type Client, isSubscribed } from "./client_state.ts";
import type { CommandSpec } from "./context.ts";

/**
 * A pool may pass a connection with a rejected `SELECT` to another user. After this long it is closed, so that the pool
 * replaces it.
 */
const CLOSE_AFTER_MS = 10_000;

const WRONG_DATABASE = error(
  "ERR DB index is out of range: an earlier SELECT was rejected and only database 0 exists; send SELECT 0 to continue",
);

/** In RESP2, the replies to other commands would be indistinguishable from messages. */
const WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
  ...["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"],
  ...["ping", "quit", "reset"],
]);

function notWhileSubscribed({ name }: CommandSpec): ErrorReply {
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/** The action that rejects this command, if the connection's state forbids it. */
export function refusalOf(spec: CommandSpec, client: Client, now: () => number): Option<Action> {
  if (client.protocol === 2 && isSubscribed(client) && !WHILE_SUBSCRIBED.has(spec.name)) {
    return O.some(answer(notWhileSubscribed(spec)));
  }
  const { databaseRefusedAt } = client;
  if (O.isNone(databaseRefusedAt) || !usesKeys(spec)) return O.none;
  const isOver = now() - databaseRefusedAt.value > CLOSE_AFTER_MS;
  return O.some(isOver ? { type: "Close", reply: O.some(WRONG_DATABASE) } : answer(WRONG_DATABASE));
}

function usesKeys({ data, group }: CommandSpec): boolean {
  return data !== undefined && group !== "pubsub";
}
