/**
 * The description of a command, and the table that finds commands by name.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { parseSafe } from "./integer.ts";
import { isWord, toLower } from "./words.ts";

/** An argument, as `COMMAND DOCS` describes it. */
export interface Argument {
  /** What it is called. */
  readonly name: string;
  /** Its type. A `pure-token` is a fixed word; `oneof` and `block` have parts. */
  readonly type: "key" | "string" | "integer" | "pattern" | "pure-token" | "oneof" | "block";
  /** The fixed word before it, or the word that it is. */
  readonly token?: string;
  /** Whether it may be left out. */
  readonly optional?: boolean;
  /** Whether there may be several. */
  readonly multiple?: boolean;
  readonly arguments?: readonly Argument[];
}

/** A command, as `COMMAND` and `COMMAND DOCS` describe it, and what it does. */
export interface CommandInfo {
  /** Its name in lower case; for a subcommand, the part after the bar. */
  readonly name: string;
  /** The number of words of a request, the name included; negative if that is a minimum. */
  readonly arity: number;
  readonly flags: readonly string[];
  /** The positions of the first and the last key (negative: from the end) and their distance; all 0 where there are none. */
  readonly keys?: readonly [first: number, last: number, step: number];
  readonly summary: string;
  /** The version of Redis that had it first, or of this server where Redis does not have it. */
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
  /** The time complexity. */
  readonly complexity: string;
  readonly arguments?: readonly Argument[];
  readonly subcommands?: readonly CommandInfo[];
}

/** A command that was found, with its name as Redis writes it: `client|setname`. */
export interface FoundCommand<Spec extends CommandInfo> {
  readonly spec: Spec;
  readonly fullName: string;
}

/** Finds commands by name, without regard to case. */
export class CommandTable<Spec extends CommandInfo> {
  /** In the order in which they were given. */
  readonly all: readonly Spec[];
  readonly #byHash: ReadonlyMap<number, readonly FoundCommand<Spec>[]>;

  /** A table of these commands. */
  constructor(specs: readonly Spec[]) {
    this.all = specs;
    const byHash = new Map<number, FoundCommand<Spec>[]>();
    for (const spec of specs) {
      const hash = hashName(new TextEncoder().encode(spec.name));
      byHash.set(hash, [...byHash.get(hash) ?? [], { spec, fullName: spec.name }]);
    }
    this.#byHash = byHash;
  }

  /** The command with this name. */
  find(name: Bytes): Option<FoundCommand<Spec>> {
    const bucket = this.#byHash.get(hashName(name));
    if (bucket === undefined) return O.none;
    for (const found of bucket) if (isWord(name, found.spec.name)) return O.some(found);
    return O.none;
  }

  /** The command or subcommand of a request, if there is one. */
  commandOf([name, subname]: readonly Bytes[]): Option<FoundCommand<Spec>> {
    const found = this.find(name);
    if (O.isNone(found) || found.value.spec.subcommands === undefined || subname === undefined) return found;
    return findSubcommand(found.value, subname);
  }

  /** The command or subcommand with this name, as in `client|setname`. */
  findFull(fullName: string): Option<FoundCommand<Spec>> {
    const [name, subname] = fullName.toLowerCase().split("|");
    const found = this.find(new TextEncoder().encode(name));
    if (O.isNone(found) || subname === undefined) return found;
    return findSubcommand(found.value, new TextEncoder().encode(subname));
  }
}

/** The subcommand of `found` with this name. */
export function findSubcommand<Spec extends CommandInfo>(
  { spec, fullName }: FoundCommand<Spec>,
  name: Bytes,
): Option<FoundCommand<Spec>> {
  const sub = spec.subcommands?.find((sub) => isWord(name, sub.name));
  return sub === undefined ? O.none : O.some({ spec: sub as Spec, fullName: `${fullName}|${sub.name}` });
}

/** Whether a request with so many words is one of this command. */
export function fitsArity(spec: CommandInfo, words: number): boolean {
  return spec.arity >= 0 ? words === spec.arity : words >= -spec.arity;
}

/** The keys that a request of this command names, which has enough words. */
export function keysIn({ arguments: args = [], keys }: CommandInfo, request: readonly Bytes[]): readonly Bytes[] {
  if (args.some(({ token }) => token === "STREAMS")) {
    const start = request.findIndex((word) => isWord(word, "streams")) + 1;
    return start === 0 ? [] : request.slice(start, start + request.length >> 1);
  }
  const [first, last, step] = keys ?? [1, 0, 1];
  const end = last < 0 ? request.length + last : last;
  const fixed = request.filter((_, i) => i >= first && i <= end && (i - first) % step === 0);
  const at = args.findIndex(({ name }) => name === "numkeys") + 1;
  const count = at === 0 ? 0 : parseSafe(request[at], 0, request[at].length);
  return count > 0 ? fixed.concat(request.slice(at + 1, at + 1 + count)) : fixed;
}

/** FNV-1a of the name in lower case. */
function hashName(name: Bytes): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ toLower(name[i]), 0x01000193);
  return hash;
}
