// Generates requests from the syntax of each command, so a new command is covered without further work.
import { DATA_COMMANDS } from "../../../effects/kv/commands/mod.ts";
import type { Argument } from "../../../effects/kv/engine/command_table.ts";
import type { DataCommand } from "../../../effects/kv/engine/context.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";

/** The commands that read or write keys and exist in Redis. */
export const KEYED_COMMANDS: readonly DataCommand[] = DATA_COMMANDS.all.filter(({ group, name, subcommands }) =>
  subcommands === undefined && group !== "scripting" &&
  !["cas", "config", "savecursor", "watch", "select", "info", "time"].includes(name)
);

const GROUPS = ["string", "hash", "list", "set", "sorted-set", "stream"];
const INTEGERS = "0 0 1 1 2 3 5 -1 -1 -2 -7 40";
const SCORES = "0 1 2 3 -1 2.5 -0.25 1e3 0.1 inf -inf";
const WORDS = "a b c d e 1 2 10 -3  \xff\0x";
const IDS = "1 3-1 7-0 12 20-5 50 90";

export class RandomRequests {
  readonly #next: () => number;
  #nextId = 0;

  constructor(seed: number) {
    const random = seededRandom(seed);
    this.#next = () => random.next();
  }

  pick<A>(items: readonly A[]): A {
    return items[Math.floor(this.#next() * items.length)];
  }

  /** A write that keeps the keys of `command` populated. */
  filler({ group, name }: DataCommand): string[] {
    const kind = group === "bitmap" ? "string" : GROUPS.includes(group) ? group : this.pick(GROUPS);
    const [key, a, b] = [kind + this.#word("1 2 3"), this.#word(WORDS), this.#word(WORDS)];
    if (name.includes("lex")) return ["zadd", "lex", "0", a, "0", b];
    if (kind === "sorted-set") return ["zadd", key, this.#word(SCORES), a, this.#word(SCORES), b];
    if (kind === "stream") return ["xadd", key, `${++this.#nextId}-1`, a, b];
    return kind === "string"
      ? ["set", key, a]
      : [kind === "hash" ? "hset" : kind === "list" ? "rpush" : "sadd", key, a, b];
  }

  request(command: DataCommand): string[] {
    const repeats = this.pick([1, 1, 2, 3]);
    const expand = (one: Argument): string[] => {
      if (one.optional && this.#next() < 0.6) return [];
      return Array.from({ length: one.multiple ? repeats : 1 }, () => {
        if (one.arguments) {
          return one.type === "oneof" ? expand(this.pick(one.arguments)) : one.arguments.flatMap(expand);
        }
        return [one.token ?? (one.name === "numkeys" ? `${repeats}` : this.#word(this.#poolFor(command, one)))];
      }).flat();
    };
    const words = command.arguments?.flatMap(expand) ?? [];
    // Some requests have one invalid word.
    if (words.length > 1 && this.#next() < 0.1) words[1 + Math.floor(this.#next() * (words.length - 1))] = "bad";
    return [command.name, ...words];
  }

  #word(pool: string): string {
    return this.pick(pool.split(" "));
  }

  #poolFor(command: DataCommand, { name, type }: Argument): string {
    const group = command.group === "bitmap" ? "string" : command.group;
    if (command.name.includes("lex")) {
      return type === "key" ? "lex" : type === "integer" ? INTEGERS : "- - + + [a (a [c (d [1 [";
    }
    if (type === "key") {
      return (GROUPS.includes(group) && this.#next() < 0.9 ? group : this.pick(GROUPS)) + this.#word("1 2 3 4");
    }
    if (name.endsWith("seconds") && group !== "stream") {
      return ["0", "-1", "5000000000", "6000000000"].map((time) =>
        time.length > 2 && name.includes("milli") ? `${time}000` : time
      ).join(" ");
    }
    if (name === "timeout" || name === "milliseconds") return name === "timeout" ? "0.001" : "1";
    if (name === "cursor" || command.name === "copy") return "0";
    if (name === "pattern") return command.name.startsWith("sort") ? "# string* hash*->a" : "* a* ? [1-9]* s*1";
    if (name === "type") return "string list zset";
    if (name === "bit" || command.name === "setbit" && name === "value") return "0 1";
    if (name === "id") return command.name === "xadd" ? `${++this.#nextId} ${this.#nextId}-* 1-1` : IDS;
    if (name === "start" || name === "end" || name === "stop") {
      return group === "stream" ? `- - + + (3-1 ${IDS}` : INTEGERS;
    }
    if (name === "min" || name === "max") return `${SCORES} (1 (3 +inf`;
    if (name === "score" || name === "weight" || command.name === "zincrby" && name === "increment") return SCORES;
    if (command.name.endsWith("float") && name === "increment") return "1 0.5 -2.25 1e2";
    return type === "integer" || /crement|threshold/.test(name) ? INTEGERS : WORDS;
  }
}
