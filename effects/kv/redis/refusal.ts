/**
 * What is refused along with an earlier request: many clients do not look at the reply to `SELECT`, and what follows relies on it.
 * So where it is refused, what relies on it is refused too, rather than being done in another database.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { error, type ErrorReply } from "../engine/reply.ts";
import { type Action, answer } from "./action.ts";
import { type Client, isSubscribed } from "./client_state.ts";
import type { CommandSpec } from "./context.ts";

/**
 * A client that has read the refusal may give the connection back to its pool, and then somebody else gets it, whose requests are
 * refused. After so many milliseconds the connection is closed, and the pool opens another.
 */
const LONGEST_MS = 10_000;

const IN_DATABASE = error(
  "ERR DB index is out of range: SELECT was refused, and this is meant for another database than 0; SELECT 0 ends that",
);

/** In RESP2, replies to others could not be told from messages. */
const WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
  ...["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"],
  ...["ping", "quit", "reset"],
]);

function notWhileSubscribed({ name }: CommandSpec): ErrorReply {
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/** The refusal of a request of `client`, if it relies on one that was refused. */
export function refusalOf(spec: CommandSpec, client: Client, now: () => number): Option<Action> {
  if (client.protocol === 2 && isSubscribed(client) && !WHILE_SUBSCRIBED.has(spec.name)) {
    return O.some(answer(notWhileSubscribed(spec)));
  }
  const { databaseRefusedAt } = client;
  if (O.isNone(databaseRefusedAt) || !usesKeys(spec)) return O.none;
  const isOver = now() - databaseRefusedAt.value > LONGEST_MS;
  return O.some(isOver ? { type: "Close", reply: O.some(IN_DATABASE) } : answer(IN_DATABASE));
}

function usesKeys({ data, group }: CommandSpec): boolean {
  return data !== undefined && group !== "pubsub";
}
