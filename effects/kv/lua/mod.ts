// The entry point for Redis scripts. It sets up the Lua sandbox with its libraries on first use, and caches compiled
// scripts. The interpreter and the cache are shared by all nodes in a process.
import type { Bytes } from "../../../core/entry.ts";
import { fail, LimitExceeded } from "../engine/errors.ts";
import { error, type RespReply } from "../engine/reply.ts";
import { awaited, type Steps } from "../engine/steps.ts";
import { asLatin1 } from "../engine/words.ts";
import type { Journal } from "../machine/journal.ts";
import { LuaError, toText } from "./arguments.ts";
import { Interpreter, type Outcome } from "./interpreter.ts";
import { baseLibrary, type BaseState } from "./library/base.ts";
import { CJSON } from "./library/cjson.ts";
import type { JsonState } from "./library/json_options.ts";
import { CMSGPACK } from "./library/cmsgpack.ts";
import { BIT, MATH, type MathState } from "./library/math.ts";
import { REDIS, type RedisState, type ScriptHost } from "./library/redis.ts";
import { stringLibrary } from "./library/string.ts";
import { STRUCT } from "./library/struct.ts";
import { TABLE } from "./library/table.ts";
import { COMPILED_BYTES, Meter } from "./meter.ts";
import { toReply } from "./replies.ts";
import { Table, type Value } from "./table.ts";

export { sha1 } from "./library/redis.ts";

type State = BaseState & JsonState & MathState & RedisState;

export interface Script {
  /** The flags in its shebang line, if it has one. */
  readonly flags?: readonly string[];
  run(host: ScriptHost, journal: Journal, keys: readonly Bytes[], args: readonly Bytes[]): Steps<RespReply>;
}

/** The compiler cannot pause, so the size of a source is limited. */
const MAX_SCRIPT_BYTES = 1 << 20;
const MAX_CACHED_BYTES = 16 << 20;
const FLAGS = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

let loadingLua: Promise<Interpreter<State>> | undefined;
let loadedLua: Interpreter<State> | undefined;
const cache = new Map<string, Script>();
let cachedBytes = 0;

/** Loads the interpreter ahead of the first script, which a simulation needs to stay on simulated time. */
export async function loadLua(): Promise<unknown> {
  return await sandbox();
}

/** Compiles the script with this SHA-1, or fails the command. */
export function* compile(sha: string, source: Bytes, journal: Journal): Steps<Script> {
  // The cache differs between replicas, so a hit needs as much room as a miss.
  if (source.length <= MAX_SCRIPT_BYTES) new Meter(journal).reserve(COMPILED_BYTES * source.length);
  const cached = cache.get(sha);
  if (cached !== undefined) return cached;
  if (source.length > MAX_SCRIPT_BYTES) {
    fail(`a script must be at most ${MAX_SCRIPT_BYTES} bytes, got ${source.length}`);
  }
  const { flags, body } = splitShebang(asLatin1(source));
  const lua = loadedLua ?? (yield* awaited(sandbox()));
  // A script that is larger than the whole cache stays only until the next one is compiled.
  makeRoom(0);
  const compiled = lua.compile(body, "@user_script");
  if (typeof compiled === "string") fail(`Error compiling script (new function): ${compiled}`);
  const script = scriptOf(lua, compiled, sha, flags);
  const size = source.length + lua.sizeOf(compiled);
  makeRoom(size);
  cachedBytes += size;
  cache.set(sha, script);
  return script;
}

function scriptOf(lua: Interpreter<State>, compiled: Value, sha: string, flags: Script["flags"]): Script {
  function toScriptReply({ ok, value, line }: Outcome, { protocol }: State): RespReply {
    if (ok) return toReply(value, protocol);
    const location = line === undefined ? "" : ` script: ${sha}, on @user_script:${line}.`;
    return error(errorText(value) + location);
  }

  return {
    flags,
    *run(host, journal, keys, args) {
      const state: State = { call: host.call, log: host.log, random: host.random, protocol: 2 };
      const borrowedBefore = journal.borrowed;
      try {
        const globals = { KEYS: tableOf(keys), ARGV: tableOf(args) };
        return yield* lua.run(compiled, state, new Meter(journal), globals, (outcome) => toScriptReply(outcome, state));
      } catch (cause) {
        // A bug in the interpreter recurs on every replica, and must not stop them. A failing store must stop this node.
        if (cause instanceof LimitExceeded || state.isInCommand) throw cause;
        throw new LimitExceeded("the script caused an internal error in the interpreter", { cause });
      } finally {
        journal.borrowed = borrowedBefore;
        forgetLastMatch();
      }
    },
  };
}

/** Empties the cache unless it has room for `bytes` more. */
function makeRoom(bytes: number): void {
  if (cachedBytes + bytes <= MAX_CACHED_BYTES) return;
  cache.clear();
  cachedBytes = 0;
}

function sandbox(): Promise<Interpreter<State>> {
  return loadingLua ??= Interpreter.load<State>().then((lua) => {
    const { globals, stringMetatable } = lua;
    lua.define(globals, { ...baseLibrary(lua), KEYS: false, ARGV: false });
    const standard = { string: stringLibrary(lua), table: TABLE, math: MATH };
    const libraries = { ...standard, bit: BIT, cjson: CJSON, cmsgpack: CMSGPACK, struct: STRUCT, redis: REDIS };
    for (const [name, library] of Object.entries(libraries)) globals.set(name, lua.define(new Table(), library));
    stringMetatable.set("__index", globals.get("string"));
    globals.metatable = lua.define(new Table(), {
      __index(args) {
        throw new LuaError(`Script attempted to access nonexistent global variable '${args.string(2)}'`);
      },
    });
    for (const value of [stringMetatable, globals.metatable, ...globals.entries().flat()]) {
      if (value instanceof Table) value.isReadonly = true;
    }
    loadedLua = lua;
    return loadedLua;
  });
}

function splitShebang(source: string): { readonly flags?: readonly string[]; readonly body: string } {
  if (!source.startsWith("#!")) return { body: source };
  const end = source.indexOf("\n");
  if (end < 0) fail("Invalid script shebang");
  const [engine, ...options] = source.slice(0, end).trim().split(/\s+/);
  if (engine !== "#!lua") fail(`Unexpected engine in script shebang: ${engine}`);
  const flags = options.flatMap((option) =>
    option.startsWith("flags=")
      ? option.slice("flags=".length).split(",")
      : fail(`Unknown lua shebang option: ${option}`)
  );
  for (const flag of flags) {
    if (flag !== "" && !FLAGS.includes(flag)) fail(`Unexpected flag in script shebang: ${flag}`);
  }
  return { flags: FLAGS.filter((flag) => flags.includes(flag)), body: source.slice(end) };
}

/** JavaScript keeps the subject of the latest match as `RegExp.input`, and a script's strings can take 16 MiB. */
function forgetLastMatch(): void {
  /^/.test("");
}

function tableOf(words: readonly Bytes[]): Table {
  return Table.of(words.map((word) => asLatin1(word)));
}

function errorText(value: Value): string {
  if (typeof value !== "object") return `ERR ${toText(value) ?? value ?? "nil"}`;
  return (value instanceof Table ? toText(value.get("err")) : undefined) ?? "ERR unknown error";
}
