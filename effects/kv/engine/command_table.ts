// The metadata of Redis commands, and a table that finds a command by its name. Lookup hashes the request's bytes, so
// that it creates no string.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { isWord, parseSafe, toLower } from "./words.ts";

/** An argument, as `COMMAND DOCS` describes it. */
export interface Argument {
  readonly name: string;
  /** A `pure-token` is a literal keyword; `oneof` and `block` have nested arguments. */
  readonly type: "key" | "string" | "integer" | "pattern" | "pure-token" | "oneof" | "block";
  /** The keyword itself, or the keyword that precedes the value. */
  readonly token?: string;
  readonly optional?: boolean;
  readonly multiple?: boolean;
  readonly arguments?: readonly Argument[];
}

/** The metadata that `COMMAND` and `COMMAND DOCS` report. */
export interface CommandInfo {
  /** Lowercase. For a subcommand, the name without its parent. */
  readonly name: string;
  /** The number of words including the name; negative for a minimum. */
  readonly arity: number;
  readonly flags: readonly string[];
  /** The positions of the first and last key, and the step between keys. A negative position counts from the end. */
  readonly keys?: readonly [first: number, last: number, step: number];
  readonly summary: string;
  /** The version of Redis, or of RaftKV, that introduced the command. */
  readonly since: string;
  readonly group:
    | "string"
    | "bitmap"
    | "hash"
    | "list"
    | "set"
    | "sorted-set"
    | "stream"
    | "generic"
    | "connection"
    | "pubsub"
    | "transactions"
    | "scripting"
    | "server"
    | "cluster"
    | "raft";
  readonly complexity: string;
  readonly arguments?: readonly Argument[];
  readonly subcommands?: readonly CommandInfo[];
}

/** A command and its full name, such as `client|setname`. */
export interface FoundCommand<Spec extends CommandInfo> {
  readonly spec: Spec;
  readonly fullName: string;
}

/** Finds commands by case-insensitive name. */
export class CommandTable<Spec extends CommandInfo> {
  readonly all: readonly Spec[];
  readonly #byHash: ReadonlyMap<number, readonly FoundCommand<Spec>[]>;

  constructor(specs: readonly Spec[]) {
    this.all = specs;
    const byHash = new Map<number, FoundCommand<Spec>[]>();
    for (const spec of specs) {
      const hash = hashName(new TextEncoder().encode(spec.name));
      byHash.set(hash, [...byHash.get(hash) ?? [], { spec, fullName: spec.name }]);
    }
    this.#byHash = byHash;
  }

  find(name: Bytes): Option<FoundCommand<Spec>> {
    const bucket = this.#byHash.get(hashName(name));
    if (bucket === undefined) return O.none;
    for (const found of bucket) if (isWord(name, found.spec.name)) return O.some(found);
    return O.none;
  }

  /** The command or subcommand of a request, if there is one. */
  commandOf(request: readonly Bytes[]): Option<FoundCommand<Spec>> {
    const found = this.find(request[0]);
    if (O.isNone(found) || found.value.spec.subcommands === undefined || request.length < 2) return found;
    return findSubcommand(found.value, request[1]);
  }

  /** Finds a command or subcommand by its full name, such as `client|setname`. */
  findFull(fullName: string): Option<FoundCommand<Spec>> {
    const [name, subname] = fullName.toLowerCase().split("|");
    const found = this.find(new TextEncoder().encode(name));
    if (O.isNone(found) || subname === undefined) return found;
    return findSubcommand(found.value, new TextEncoder().encode(subname));
  }
}

export function findSubcommand<Spec extends CommandInfo>(
  { spec, fullName }: FoundCommand<Spec>,
  name: Bytes,
): Option<FoundCommand<Spec>> {
  const sub = spec.subcommands?.find((sub) => isWord(name, sub.name));
  return sub === undefined ? O.none : O.some({ spec: sub as Spec, fullName: `${fullName}|${sub.name}` });
}

export function fitsArity(spec: CommandInfo, words: number): boolean {
  return spec.arity >= 0 ? words === spec.arity : words >= -spec.arity;
}

/** The keys that a request names. Its arity must be valid. */
export function keysIn(spec: CommandInfo, request: readonly Bytes[]): readonly Bytes[] {
  const args = spec.arguments ?? [];
  if (args.some(({ token }) => token === "STREAMS")) return streamKeys(request);

  const fixed = spec.keys === undefined ? [] : keysAtPositions(spec.keys, request);
  // `numkeys` gives the number of keys that follow it. The request's first word is the command's name.
  const numkeysAt = args.findIndex(({ name }) => name === "numkeys") + 1;
  if (numkeysAt === 0) return fixed;
  const count = parseSafe(request[numkeysAt], 0, request[numkeysAt].length);
  return count > 0 ? fixed.concat(request.slice(numkeysAt + 1, numkeysAt + 1 + count)) : fixed;
}

function keysAtPositions([first, last, step]: NonNullable<CommandInfo["keys"]>, request: readonly Bytes[]): Bytes[] {
  const end = last < 0 ? request.length + last : last;
  return request.filter((_, i) => i >= first && i <= end && (i - first) % step === 0);
}

/** The first half of the words after `STREAMS`. The second half are ids. */
function streamKeys(request: readonly Bytes[]): readonly Bytes[] {
  const start = request.findIndex((word) => isWord(word, "streams")) + 1;
  return start === 0 ? [] : request.slice(start, (start + request.length) >> 1);
}

/** FNV-1a of the name in lower case. */
function hashName(name: Bytes): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ toLower(name[i]), 0x01000193);
  return hash >>> 2; // V8 allocates for larger integers.
}

/** Whether a full disk rejects a command. Unlike Redis, it allows list moves, with which workers take their jobs. */
export function addsData({ flags, name }: CommandInfo): boolean {
  return flags.includes("denyoom") && !/^b?(lmove|rpoplpush)$/.test(name);
}
