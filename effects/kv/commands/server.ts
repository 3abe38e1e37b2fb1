// Commands that concern the whole database, and the forms of connection commands that scripts and transactions use.
import type { Bytes } from "../../../core/entry.ts";
import type { WatchedKey } from "../engine/call.ts";
import type { Args, Context, DataCommand, Translation } from "../engine/context.ts";
import { command, inGroup, typedCommand } from "../engine/definition.ts";
import { fail, NO_SUCH_DATABASE, SYNTAX_ERROR, wrongArity } from "../engine/errors.ts";
import { bulk, integer, line, list, OK, type RespReply, text, verbatim } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { REDIS_VERSION } from "../engine/version.ts";
import { readUint48, withUint48 } from "../engine/words.ts";
import type { KeySpace } from "../machine/key_space.ts";
import type { Registry } from "../machine/registries.ts";
import { int, isFirstKeyword, keyword } from "./parse.ts";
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
    typedCommand("FLUSHDB [ASYNC | SYNC]", "1.0.0 O(N) write", "Deletes every key", flush),
    typedCommand("FLUSHALL [ASYNC | SYNC]", "1.0.0 O(N) write", "Deletes every key", flush),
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
  // Only the server proposes this command. A client's CONFIG is handled by `../redis/commands/config.ts`.
  command("CONFIG [word [word ...]]", "0.2.0 O(1) may_replicate noscript internal", "Stores limits", configure),
  ...inGroup("pubsub", [
    typedCommand(
      "PUBLISH channel message",
      "2.0.0 O(N) pubsub loading stale fast may_replicate",
      "Publishes a message on every node",
      publish,
    ),
    typedCommand(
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
    watchKeys,
  ),
];

function* watchKeys({ environment, space }: Context, keys: Args): Steps<RespReply> {
  const { pages, watches } = environment.registries[0];
  const tokens = yield* mapSteps(keys, (key) => {
    watches.put(key, watches.get(key) ?? withUint48(pages.nextNumber()), MAX_WATCH_BYTES);
    return integer(tokenOf(space, watches, key));
  });
  return list(tokens);
}

/** Whether a key was written, has expired or was flushed since `WATCH` returned its token. */
export function hasChanged(space: KeySpace, { key, token }: WatchedKey): boolean {
  // The token is from one of the two registries.
  return [space.registries, space.guests].every(({ watches }) => tokenOf(space, watches, key) !== token);
}

/**
 * A write to a watched key removes its registration, and so changes the token. Expiry and `FLUSHDB` do not, so the
 * token's lowest bit records whether the key exists. An unregistered key has the token -1.
 */
function tokenOf(space: KeySpace, watches: Registry, key: Bytes): number {
  const registration = watches.get(key);
  return registration === undefined ? -1 : 2 * readUint48(registration) + (space.has("default", key) ? 1 : 0);
}

/**
 * Changes the cluster's replicated limits:
 * - `CONFIG SET name value` changes a setting.
 * - `CONFIG BUDGET id bytes member...` records the memory budget of node `id`, and drops the budgets of non-members.
 * - `CONFIG VERSION number` selects the defaults of a cluster version.
 */
function configure(context: Context, [action, name, value, ...members]: Args): RespReply {
  if (name !== undefined && keyword(action) === "version") {
    context.space.limits.update({ version: int(name) });
    return OK;
  }
  if (value === undefined) fail(SYNTAX_ERROR);
  if (isFirstKeyword(action, "set", "budget")) changeSetting(context, keyword(name), value);
  else recordBudget(context, int(name), int(value), members.map((word) => int(word)));
  return OK;
}

function changeSetting({ space }: Context, setting: string, word: Bytes): void {
  const min = MIN_SETTINGS.get(setting) ?? fail(`unknown setting '${setting}'`);
  const value = int(word);
  if (value !== 0 && value < min) fail(`${setting} must be 0 for the default, or at least ${min}, got ${value}`);
  space.limits.update({ [setting]: value });
}

/** A budget of 0 bytes removes the node's budget. */
function recordBudget({ space }: Context, id: number, bytes: number, members: readonly number[]): void {
  const known = space.limits.current?.budgets ?? {};
  const budgets = members.map((member) => [member, member === id ? bytes : known[member]]);
  space.limits.update({ budgets: Object.fromEntries(budgets.filter(([, budget]) => budget > 0)) });
}

export function timeReply(ms: number): RespReply {
  return list([text(`${Math.floor(ms / 1_000)}`), text(`${Math.floor(ms % 1_000 * 1_000)}`)]);
}

export function pong(args: Args): RespReply {
  if (args.length > 1) return wrongArity("ping");
  return args.length === 1 ? bulk(args[0]) : line("PONG");
}

function flush(words: Args): Translation {
  const isValid = words.length <= 1 && words.every((word) => ["async", "sync"].includes(keyword(word)));
  if (!isValid) fail(SYNTAX_ERROR);
  return { command: { type: "Clear", cf: "default" }, reply: asStatus };
}

function publish([channel, message]: Args): Translation {
  return { command: { type: "Publish", cf: "default", channel, message }, reply: asResult };
}
