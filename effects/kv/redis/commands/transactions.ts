// Redis transactions: `MULTI`, `EXEC`, `DISCARD`, `WATCH` and `UNWATCH`. Requests are queued on this node, and `EXEC`
// submits them to the state machine as one atomic call.
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../../core/entry.ts";
import type { CommandTable } from "../../engine/command_table.ts";
import { fail, replyOfError } from "../../engine/errors.ts";
import { error, OK, type RespReply } from "../../engine/reply.ts";
import type { Expectation } from "../../machine/command.ts";
import { type Action, respond, runAlone } from "../action.ts";
import { type Client, QueuedTransaction } from "../client_state.ts";
import type { CommandContext, CommandSpec } from "../context.ts";
import { INTERNAL_READ_ERROR } from "../error_replies.ts";
import { observeKeys } from "../local_copy.ts";
import type { RespRequest } from "../request_parser.ts";
import { exec } from "./exec.ts";

const MAX_WATCHED = 1_024;
/** Watched keys go into the log, and during an upgrade so do their values. */
const MAX_WATCHED_BYTES = 1 << 20;

export function transactionCommands(table: () => CommandTable<CommandSpec>): readonly CommandSpec[] {
  return [
    transactionCommand("multi", "Starts a transaction", (_, { client }) => {
      if (O.isSome(client.transaction)) return respond(error("ERR MULTI calls can not be nested"));
      client.transaction = O.some(new QueuedTransaction());
      return respond(OK);
    }),
    transactionCommand("exec", "Executes a transaction atomically", (_, context) => {
      const { transaction, watched } = context.client;
      if (O.isNone(transaction)) return respond(error("ERR EXEC without MULTI"));
      endTransaction(context.client);
      const { isAborted, requests } = transaction.value;
      if (isAborted) return respond(error("EXECABORT Transaction discarded because of previous errors."));
      // Only requests with a known command were queued.
      const queued = requests.flatMap((request) => {
        const found = table().commandOf(request);
        return O.isSome(found) ? [{ request, spec: found.value.spec, fullName: found.value.fullName }] : [];
      });
      return exec(queued, watched, context);
    }),
    transactionCommand("discard", "Discards a transaction", (_, { client }) => {
      if (O.isNone(client.transaction)) return respond(error("ERR DISCARD without MULTI"));
      endTransaction(client);
      return respond(OK);
    }),
    {
      ...transactionCommand("watch", "Aborts the next EXEC if one of the keys changes", watchAction),
      arity: -2,
      keys: [1, -1, 1],
      arguments: [{ name: "key", type: "key", multiple: true }],
    },
    transactionCommand("unwatch", "Forgets all watched keys", (_, { client }) => {
      client.watched = [];
      return respond(OK);
    }),
  ];
}

function watchAction(request: RespRequest, context: CommandContext): Action {
  if (O.isSome(context.client.transaction)) return respond(error("ERR WATCH inside MULTI is not allowed"));
  return runAlone(() =>
    watch(request, context).catch((cause) => {
      // A pipelined EXEC must not run unguarded. No token is 0, so this one never matches.
      context.client.watched = [{ key: NO_BYTES, token: 0 }];
      return replyOfError(cause);
    })
  );
}

/**
 * Adds keys to those that the client watches. For each key, the state machine issues a token, which is invalid once the
 * key has changed. A store without collections cannot do that, so the keys' values are remembered instead.
 */
async function watch(request: RespRequest, { client, server }: CommandContext): Promise<RespReply> {
  const { backend } = server;
  const keys = request.slice(1).map((key) => key.slice());
  if (client.watched.length + keys.length > MAX_WATCHED) fail(`a connection can watch at most ${MAX_WATCHED} keys`);
  const refusal = await backend.machine.probeStore();
  if (refusal !== undefined) fail(refusal);
  const watched = [...client.watched];
  if (backend.machine.keepsCollections) {
    const reply = await backend.run(backend.callOf([request], client));
    if (reply.type !== "List") fail(reply.type === "Error" ? reply : INTERNAL_READ_ERROR);
    watched.push(
      ...reply.items.map((item, i) => ({ key: keys[i], token: item.type === "Integer" ? Number(item.value) : 0 })),
    );
  } else {
    watched.push(...await observeKeys(server, keys));
  }
  const sizeOf = ({ key, value = O.none }: Expectation): number => key.length + (O.toUndefined(value)?.length ?? 0);
  if (watched.reduce((sum, key) => sum + sizeOf(key), 0) > MAX_WATCHED_BYTES) {
    fail(`the watched keys must total at most ${MAX_WATCHED_BYTES} bytes`);
  }
  client.watched = watched;
  return OK;
}

function endTransaction(client: Client): void {
  client.transaction = O.none;
  client.watched = [];
}

function transactionCommand(name: string, summary: string, interpret: CommandSpec["interpret"]): CommandSpec {
  const flags = ["noscript", "loading", "stale", "fast"];
  return { name, arity: 1, flags, summary, since: "1.2.0", group: "transactions", complexity: "O(1)", interpret };
}
