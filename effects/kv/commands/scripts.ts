// The Redis commands for Lua scripts. A script that may write runs on every replica, so its source is replicated state.
// Two registries hold the sources by SHA-1: `loadedScripts` for `SCRIPT LOAD`, and the smaller `evaluatedScripts` for
// `EVAL`, so that one-off scripts cannot evict loaded ones.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { addsData, fitsArity, keysIn } from "../engine/command_table.ts";
import type { Context, DataCommand, Handler } from "../engine/context.ts";
import { command, parentCommand } from "../engine/definition.ts";
import { fail, unknownCommand, unsupportedFeature } from "../engine/errors.ts";
import { error, type ErrorReply, list, OK, oneIf, type RespReply, text } from "../engine/reply.ts";
import { mapSteps, type Steps, type Work } from "../engine/steps.ts";
import { asLatin1, fromLatin1, toLower } from "../engine/words.ts";
import { compile, type Script, sha1 } from "../lua/mod.ts";
import { int, keyword } from "./parse.ts";

const INPUTS = "numkeys [key [key ...]] [arg [arg ...]]";
const FLAGS = "noscript stale skip_monitor no_mandatory_keys movablekeys";
const MAX_BYTES = { loadedScripts: 64 << 20, evaluatedScripts: 16 << 20 };
const MAX_LOG_LINES = 100;
const SHA1_HEX_LENGTH = 40;

type Access = "readOnly" | "readWrite";

export const NO_SCRIPT: ErrorReply = error("NOSCRIPT No matching script. Please use EVAL.");

const DISK_FULL = error("DISKFULL not executed: a disk is nearly full, and the script would add data.");

export const NOT_BUSY: ErrorReply = error("NOTBUSY No scripts in execution right now.");

export const SCRIPT_COMMANDS: readonly DataCommand[] = [
  command(
    `EVAL script ${INPUTS}`,
    `2.6.0 O(N) may_replicate ${FLAGS}`,
    "Runs a Lua script",
    evaluate("source", "readWrite"),
  ),
  command(
    `EVALSHA sha1 ${INPUTS}`,
    `2.6.0 O(N) may_replicate ${FLAGS}`,
    "Runs a loaded script",
    evaluate("sha", "readWrite"),
  ),
  command(
    `EVAL_RO script ${INPUTS}`,
    `7.0.0 O(N) readonly ${FLAGS}`,
    "Runs a read-only Lua script",
    evaluate("source", "readOnly"),
  ),
  command(
    `EVALSHA_RO sha1 ${INPUTS}`,
    `7.0.0 O(N) readonly ${FLAGS}`,
    "Runs a loaded read-only script",
    evaluate("sha", "readOnly"),
  ),
  parentCommand("script", "Manages loaded scripts", [
    command(
      "SCRIPT|LOAD script",
      "2.6.0 O(N) may_replicate noscript stale",
      "Loads a script on every node",
      function* (context, [, source]) {
        yield* load(context, source, "loadedScripts");
        return text(sha1(source));
      },
    ),
    command(
      "SCRIPT|EXISTS sha1 [sha1 ...]",
      "2.6.0 O(N) noscript",
      "Returns whether scripts are loaded",
      function* (context, [, ...names]) {
        return list(yield* mapSteps(names, (name) => oneIf(sourceOf(context, name.map(toLower)) !== undefined)));
      },
    ),
    command(
      "SCRIPT|FLUSH [ASYNC | SYNC]",
      "2.6.0 O(1) may_replicate noscript",
      "Unloads all scripts",
      ({ environment }, [, ...words]) => {
        if (!/^(a?sync)?$/.test(words.map(keyword).join())) fail("SCRIPT FLUSH only support SYNC|ASYNC option");
        environment.registries[0].loadedScripts.clear();
        environment.registries[0].evaluatedScripts.clear();
        return OK;
      },
    ),
    command(
      "SCRIPT|KILL",
      "2.6.0 O(1) noscript allow_busy",
      "Has no effect: scripts end at their instruction limit",
      () => NOT_BUSY,
    ),
  ]),
];

/** The request that loads a script on every node. */
export function loadRequest(source: Bytes): readonly Bytes[] {
  return [fromLatin1("script"), fromLatin1("load"), source];
}

function sourceOf(context: Context, sha: Bytes): Bytes | undefined {
  return context.lookUp("loadedScripts", sha) ?? context.lookUp("evaluatedScripts", sha);
}

/** Compiles a script, and registers its source unless it is known. */
function* load(context: Context, source: Bytes, kind: keyof typeof MAX_BYTES): Steps<Script> {
  const { followUps, registries } = context.environment;
  const sha = sha1(source);
  const script = yield* compile(sha, source, context.space.journal);
  const name = fromLatin1(sha);
  const isKnown = (context.lookUp(kind, name) ?? context.lookUp("loadedScripts", name)) !== undefined;
  if (isKnown) return script;

  if (kind === "loadedScripts") registries[0].evaluatedScripts.delete(name);
  // A query cannot write replicated state, so the server loads the script afterwards. A guest's scripts stay local.
  if (followUps !== undefined && !context.call.isGuest) followUps.push(loadRequest(source));
  else registries[0][kind].put(name, source, MAX_BYTES[kind]);
  return script;
}

function compileLoaded(context: Context, shaWord: Bytes): Steps<Script> {
  const sha = asLatin1(shaWord).toLowerCase();
  const source = sourceOf(context, fromLatin1(sha)) ?? fail(NO_SCRIPT);
  return compile(sha, source, context.space.journal);
}

/** Decides what a script may do. `flags` come from its shebang line, and are undefined if it has none. */
function rightsOf(context: Context, { flags }: Script, access: Access): ScriptRights {
  const declaresNoWrites = flags?.includes("no-writes") === true;
  if (access === "readOnly" && flags !== undefined && !declaresNoWrites) {
    fail("Can not execute a script with write flag using *_ro command.");
  }
  const mayWrite = access === "readWrite" && !declaresNoWrites;
  const mayGrow = !context.call.isDiskFull || flags?.includes("allow-oom") === true;
  if (mayWrite && !mayGrow && flags !== undefined) fail(DISK_FULL);
  return { mayWrite, mayGrow };
}

function evaluate(by: "source" | "sha", access: Access): Handler {
  return function* (context, [sourceOrSha, numkeys, ...words]) {
    if (by === "sha" && sourceOrSha.length !== SHA1_HEX_LENGTH) fail(NO_SCRIPT);
    const count = int(numkeys);
    if (count < 0) fail("Number of keys can't be negative");
    if (count > words.length) fail("Number of keys can't be greater than number of args");

    const script = yield* by === "sha"
      ? compileLoaded(context, sourceOrSha)
      : load(context, sourceOrSha, "evaluatedScripts");
    const rights = rightsOf(context, script, access);
    const { logs } = context.environment;
    context.isInScript = true;
    const reply = yield* script.run(
      {
        call: (request) => callFromScript(context, request, rights),
        log: (level, message) => logs.length < MAX_LOG_LINES && logs.push({ level, text: message }),
        random: () => context.random(),
      },
      context.space.journal,
      words.slice(0, count),
      words.slice(count),
    );
    context.isInScript = false;
    return reply;
  };
}

/** Commands that exist on the connection but depend on the node, so that replicas would see different results. */
const NODE_LOCAL =
  /^(auth|client|cluster|command|config|discard|exec|hello|multi|pubsub|quit|raft|readonly|readwrite|reset|role|unwatch|wait|[ps]?(un)?subscribe)$/;
const NOT_ALLOWED = error("ERR This Redis command is not allowed from script");

interface ScriptRights {
  readonly mayWrite: boolean;
  /** Whether the script may add data. This is false while a disk is nearly full, until the script's first write. */
  mayGrow: boolean;
}

/** Executes `redis.call`. */
function callFromScript(context: Context, request: readonly Bytes[], rights: ScriptRights): Work<RespReply> {
  const spec = O.toUndefined(context.commands.commandOf(request))?.spec;
  if (spec === undefined) {
    if (unsupportedFeature(request[0]) !== undefined) return unknownCommand(request);
    return NODE_LOCAL.test(keyword(request[0])) ? NOT_ALLOWED : error("ERR Unknown Redis command called from script");
  }
  if (!fitsArity(spec, request.length)) return error("ERR Wrong number of args calling Redis command from script");
  if (spec.flags.includes("noscript")) return NOT_ALLOWED;
  if (spec.isWrite && !rights.mayWrite) return error("ERR Write commands are not allowed from read-only scripts.");
  if (!rights.mayGrow && addsData(spec)) {
    // A cleanup may begin by setting a flag, as BullMQ's `obliterate` does. That is safe if the growth is measured.
    const { meter } = context.space.journal;
    if (meter === null || !keysIn(spec, request).every((key) => context.space.has("default", key))) return DISK_FULL;
    meter.requireSmall();
  }
  rights.mayGrow ||= spec.flags.includes("write"); // A script that has begun to write must not fail halfway.
  return context.run(spec, request);
}
