// Commands that concern the whole database, and the forms of connection commands that scripts and transactions use.
import type { Bytes } from "../../../core/entry.ts";
import type { WatchedKey } from "../engine/call.ts";
import type { Args, Context, DataCommand, Translation } from "../engine/context.ts";
import { command, inGroup, typed } from "../engine/definition.ts";
import { fail, NO_SUCH_DATABASE, SYNTAX_ERROR, wrongArity } from "../engine/errors.ts";
import { bulk, integer, line, list, OK, type RespReply, text, verbatim } from "../engine/reply.ts";
import { mapSteps } from "../engine/steps.ts";
import { REDIS_VERSION } from "../engine/version.ts";
import { readUint48, withUint48 } from "../engine/words.ts";
import type { KeySpace, Registry } from "../machine/key_space.ts";
import { either, int, keyword } from "./parse.ts";
import { asResult, asStatus } from "./replies.ts";

const MAX_WATCH_BYTES = 16 << 20;

/** The settings that `CONFIG SET` can change, with their minimum values. */
export const MIN_SETTINGS: ReadonlyMap<string, number> = new Map([
  ["request-max-memory", 1 << 20],
  ["script-max-instructions", 1_000],
]);

export const SERVER_COMMANDS: readonly DataCommand[] = [
  ...inGroup("server", [
    command("DBSIZE", "1.0.0 O(1) readonly fast", "Returns the number of keys", function* ({ space }) {
      return integer(yield* space.count("default"));
    }),
    typed("FLUSHDB [ASYNC | SYNC]", "1.0.0 O(N) write", "Deletes every key", flush),
    typed("FLUSHALL [ASYNC | SYNC]", "1.0.0 O(N) write", "Deletes every key", flush),
    command(
      "TIME",
      "2.6.0 O(1) loading stale fast",
      "Returns the cluster's time",
      ({ environment }) => timeReply(environment.now),
    ),
    command(
      "INFO [section [section ...]]",
      "1.0.0 O(1) loading stale",
      "Returns the fields that are equal on every node",
      () => verbatim(`# Server\r\nredis_version:${REDIS_VERSION}\r\nredis_mode:standalone\r\n`),
    ),
  ]),
  // Scripts get the same error for it as on a release without it, and clients reach the server's own CONFIG instead.
  command("CONFIG [word [word ...]]", "0.2.0 O(1) may_replicate noscript internal", "Stores limits", configure),
  ...inGroup("pubsub", [
    typed(
      "PUBLISH channel message",
      "2.0.0 O(N) pubsub loading stale fast may_replicate",
      "Publishes a message on every node",
      publish,
    ),
    typed(
      "SPUBLISH channel message",
      "7.0.0 O(N) pubsub loading stale fast may_replicate",
      "Publishes a message on every node",
      publish,
    ),
  ]),
  command("PING [message]", "1.0.0 O(1) fast", "Replies with PONG", (_, args) => pong(args)),
  command("ECHO message", "1.0.0 O(1) loading stale fast", "Returns the message", (_, [message]) => bulk(message)),
  command(
    "SELECT index",
    "1.0.0 O(1) loading stale fast",
    "Accepts only database 0",
    (_, [index]) => int(index) === 0 ? OK : NO_SUCH_DATABASE,
  ),
  command(
    "WATCH key [key ...]",
    "2.2.0 O(N) may_replicate noscript",
    "Returns a token for each key",
    function* ({ environment: { registries: [{ pages, watches }] }, space }, keys) {
      return list(
        yield* mapSteps(keys, (key) => {
          watches.put(key, watches.get(key) ?? withUint48(pages.nextNumber()), MAX_WATCH_BYTES);
          return integer(tokenOf(space, watches, key));
        }),
      );
    },
  ),
];

/** Whether a key was written, has expired or was flushed since `WATCH` returned its token. */
export function hasChanged(space: KeySpace, { key, token }: WatchedKey): boolean {
  return [space.registries, space.guests].every(({ watches }) => tokenOf(space, watches, key) !== token);
}

/** Expiry and `FLUSHDB` leave the registry alone, so the token also records whether the key exists. */
function tokenOf(space: KeySpace, watches: Registry, key: Bytes): number {
  const registration = watches.get(key);
  return registration === undefined ? -1 : 2 * readUint48(registration) + (space.has("default", key) ? 1 : 0);
}

/**
 * `CONFIG SET name value` changes a setting. `CONFIG BUDGET id bytes member...` records a budget, or none for 0.
 * `CONFIG VERSION number` selects the defaults of a cluster version.
 */
function configure({ space: { limits } }: Context, [action, name, value, ...members]: Args): RespReply {
  if (name !== undefined && keyword(action) === "version") {
    limits.update({ version: int(name) });
    return OK;
  }
  if (value === undefined) fail(SYNTAX_ERROR);
  if (either(action, "set", "budget")) {
    const setting = keyword(name);
    const min = MIN_SETTINGS.get(setting) ?? fail(`unknown setting '${setting}'`);
    const number = int(value);
    if (number !== 0 && number < min) fail(`${setting} must be 0 for the default, or at least ${min}, got ${number}`);
    limits.update({ [setting]: number });
    return OK;
  }
  const id = int(name);
  const bytes = int(value);
  const known = limits.current?.budgets ?? {};
  const budgets = members.map((word) => int(word)).map((member) => [member, member === id ? bytes : known[member]]);
  limits.update({ budgets: Object.fromEntries(budgets.filter(([, budget]) => budget > 0)) });
  return OK;
}

export function timeReply(ms: number): RespReply {
  return list([text(`${Math.floor(ms / 1_000)}`), text(`${Math.floor(ms % 1_000 * 1_000)}`)]);
}

export function pong(args: Args): RespReply {
  if (args.length > 1) return wrongArity("ping");
  return args.length === 1 ? bulk(args[0]) : line("PONG");
}

function flush(words: Args): Translation {
  if (words.length > 1) fail(SYNTAX_ERROR);
  if (words.length === 1) either(words[0], "async", "sync");
  return { command: { type: "Clear", cf: "default" }, reply: asStatus };
}

function publish([channel, message]: Args): Translation {
  return { command: { type: "Publish", cf: "default", channel, message }, reply: asResult };
}
