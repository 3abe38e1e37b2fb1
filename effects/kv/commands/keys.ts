// The Redis commands for keys of any type: deleting, renaming, copying and inspecting them. `OBJECT` reports what Redis
// would report for the same value, because some clients depend on it. RaftKV has no such encodings.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Args, Context, DataCommand, Translation } from "../engine/context.ts";
import { command, parentCommand, typedCommand } from "../engine/definition.ts";
import { fail, NO_SUCH_DATABASE } from "../engine/errors.ts";
import { integer, line, NIL, ONE, oneIf, type RespReply, text, ZERO } from "../engine/reply.ts";
import { countSteps, type Steps } from "../engine/steps.ts";
import type { KeyType } from "../machine/attributes.ts";
import { parseInt64 } from "../machine/int64.ts";
import { MAX_COMPACT, MAX_COMPACT_ZSET, sortedIntegers } from "./members.ts";
import { int, keyword, parseOptions } from "./parse.ts";
import { asResult, asStatus } from "./replies.ts";

/** Redis commands see only this column family. */
const cf = "default";

/** The longest string that Redis stores with the encoding `embstr`. */
const MAX_EMBEDDED_BYTES = 44;
/** Redis shares the objects for the integers 0 to 9,999, and gives them this reference count. */
const SHARED_INTEGER = /^(0|[1-9]\d{0,3})$/;
const SHARED_REFCOUNT = 0x7fff_ffff;

export const KEY_COMMANDS: readonly DataCommand[] = [
  typedCommand("DEL key [key ...]", "1.0.0 O(N) write", "Deletes keys", remove),
  typedCommand("UNLINK key [key ...]", "4.0.0 O(1) write fast", "Deletes keys", remove),
  command("EXISTS key [key ...]", "1.0.0 O(N) readonly fast", "Counts the keys that exist", exists),
  command("TOUCH key [key ...]", "3.2.1 O(N) readonly fast", "Counts the keys that exist", exists),
  command(
    "TYPE key",
    "1.0.0 O(1) readonly fast",
    "Returns the type of a key",
    ({ space }, [key]) => line(space.describe(key)?.type ?? "none"),
  ),
  typedCommand("RENAME key newkey", "1.0.0 O(1) write", "Renames a key, replacing the destination", ([key, to]) => ({
    command: { type: "Copy", cf, key, to, replace: true, remove: true },
    reply: asStatus,
  })),
  typedCommand(
    "RENAMENX key newkey",
    "1.0.0 O(1) write fast",
    "Renames a key if the destination does not exist",
    ([key, to]) => ({
      command: { type: "Copy", cf, key, to, replace: false, remove: true },
      reply: (reply) => {
        if (reply.type !== "Failed") return ONE;
        return reply.reason === "Exists" ? ZERO : asResult(reply);
      },
    }),
  ),
  // Not `typedCommand`: copying a collection must count towards the limits of a request.
  command(
    "COPY source destination [DB index] [REPLACE]",
    "6.2.0 O(N) write denyoom",
    "Copies a key",
    function* (context, [key, to, ...words]) {
      let replace = false;
      parseOptions(words, { replace: () => replace = true, db: requireDatabaseZero });
      if (equalBytes(key, to)) fail("source and destination objects are the same");
      const reply = yield* context.apply({ type: "Copy", cf, key, to, replace, remove: false });
      return oneIf(reply.type !== "Failed");
    },
  ),
  parentCommand("memory", "Reports the size of keys", [
    command(
      "MEMORY|USAGE key [SAMPLES count]",
      "4.0.0 O(1) readonly",
      "Estimates the bytes of a key from one element",
      (context, [, key, ...words]) => {
        parseOptions(words, { samples: (count) => int(count) });
        const type = context.space.describe(key)?.type;
        if (type === undefined) return NIL;
        if (type === "string") return integer(key.length + (O.toUndefined(context.space.lengthOf(cf, key)) ?? 0));
        const { size, tree } = context.find(key, type);
        const [first] = tree.items();
        const elementBytes = size === 0 ? 0 : first.key.length + first.value.length;
        return integer(key.length + size * elementBytes);
      },
    ),
  ]),
  parentCommand("object", "Reports how Redis would store a key", [
    command(
      "OBJECT|ENCODING key",
      "2.2.3 O(1) readonly",
      "Returns the encoding that Redis would use",
      (context, [, key]) => {
        const type = context.space.describe(key)?.type;
        return type === undefined ? NIL : text(encodingOf(context, key, type));
      },
    ),
    command(
      "OBJECT|REFCOUNT key",
      "2.2.3 O(1) readonly",
      "Returns the reference count that Redis would have",
      ({ space }, [, key]) => {
        const isShared = SHARED_INTEGER.test(keyword(O.toUndefined(space.get(cf, key))));
        return space.has(cf, key) ? integer(isShared ? SHARED_REFCOUNT : 1) : NIL;
      },
    ),
  ]),
];

function requireDatabaseZero(index: Bytes): void {
  if (int(index) !== 0) fail(NO_SUCH_DATABASE);
}

function remove(keys: Args): Translation {
  return { command: { type: "Delete", cf, keys }, reply: asResult };
}

function* exists({ space }: Context, keys: Args): Steps<RespReply> {
  return integer(yield* countSteps(keys, (key) => space.has(cf, key)));
}

function encodingOf(context: Context, key: Bytes, type: KeyType): string {
  if (type === "list") return "quicklist";
  if (type === "stream") return "stream";
  if (type === "string") {
    const value = context.string(key) ?? NO_BYTES;
    if (O.isSome(parseInt64(value))) return "int";
    return value.length > MAX_EMBEDDED_BYTES ? "raw" : "embstr";
  }
  const found = context.find(key, type);
  if (type === "set") return sortedIntegers(found) === undefined ? "hashtable" : "intset";
  if (type === "hash") return found.size <= MAX_COMPACT ? "listpack" : "hashtable";
  return found.size <= MAX_COMPACT_ZSET ? "listpack" : "skiplist";
}
