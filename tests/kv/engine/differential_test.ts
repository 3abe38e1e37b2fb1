// Compares RaftKV with redis-server 7.0 on seeded random requests.
import { assertEquals } from "@std/assert";
import { times } from "../../support/times.ts";
import { hasRedis, withBothServers } from "../redis/real_clients.ts";
import { KEYED_COMMANDS, RandomRequests } from "./random_requests.ts";
import { LANDING, RELEASE } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

type Ask = (...words: string[]) => Promise<string>;

const MODES: Readonly<Record<string, (ask: Ask, words: string[]) => Promise<string>>> = {
  "alone": (ask, words) => ask(...words),
  "in MULTI": async (ask, words) => await ask("MULTI") + await ask(...words) + await ask("EXEC"),
  "from Lua": (ask, words) => ask("EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words),
  "from Lua with RESP3": (ask, words) =>
    ask("EVAL", "redis.setresp(3) return redis.pcall(unpack(ARGV))", "0", ...words),
};

/** Returns every key with its content, and whether it has a TTL. */
const DUMP = `
  local readers = { string = {'get'}, list = {'lrange', 0, -1}, set = {'sort', 'alpha'}, hash = {'hgetall'},
    zset = {'zrange', 0, -1, 'withscores'}, stream = {'xrange', '-', '+'} }
  local keys = redis.call('keys', '*')
  table.sort(keys)
  for i, key in ipairs(keys) do
    local reader = readers[redis.call('type', key).ok]
    keys[i] = {key, redis.call('ttl', key) > 0, redis.call(reader[1], key, unpack(reader, 2))}
  end
  return keys`;

/** Hides what Redis leaves unspecified: random choices, the order of sets and the current time. */
function normalized([name]: string[], reply: string): string {
  if (/rand|^spop/.test(name)) return reply.replace(/\$\d+\r\n[^\r]*|,[^\r]*/g, "?");
  if (/ttl|expiretime/.test(name)) return reply.replace(/\d{9,}/, (digits) => Number(digits).toPrecision(4));
  return /^(smembers|sinter|sunion|sdiff|[sz]scan|scan|keys)$/.test(name) ? reply.split("\r\n").sort().join() : reply;
}

/** Avoids requests whose result is unspecified. */
function specified(words: string[]): string[] {
  if (/^[sz]?scan$/.test(words[0])) return [...words, "COUNT", "1000"];
  if (words[0] === "spop") return ["spop", words[1], words[2]?.replace(/^[1-9]\d*/, "99") ?? "99"];
  if (/^p?expire$/.test(words[0])) return words.filter((word) => word !== "GT" && word !== "LT");
  if (words[0].startsWith("sort") && words.includes("BY")) {
    return [words[0], "list1", ...words.slice(2).filter((word) => word !== "ALPHA")];
  }
  return words;
}

describe("compared with redis-server", { ...LANDING, ignore: !await hasRedis() }, () => {
  for (let seed = 1; seed <= times(24, 1); seed++) {
    it(
      `every data command has the same reply and effect (seed ${seed})`,
      RELEASE,
      () =>
        withBothServers(async (ours, redis) => {
          const requests = new RandomRequests(seed);
          const compare = async (words: string[], mode = "alone", context = words): Promise<void> => {
            const [actual, expected] = await Promise.all([ours, redis].map((ask) => MODES[mode](ask, words)));
            assertEquals(normalized(words, actual), normalized(words, expected), `${JSON.stringify(context)} ${mode}`);
          };
          for (const ask of [ours, redis]) await ask("HELLO", `${2 + seed % 2}`);
          for (const command of KEYED_COMMANDS) {
            for (const mode of Object.keys(MODES)) {
              await compare(requests.filler(command));
              await compare(specified(requests.request(command)), mode);
            }
            if (command.isWrite) await compare(["EVAL", DUMP, "0"], "alone", ["the keys after", command.name]);
          }
        }),
    );
  }

  it("every data command has the same arity and key positions", () =>
    withBothServers(async (ours, redis) => {
      for (const { name } of KEYED_COMMANDS.filter(({ name }) => name !== "spublish")) {
        const [actual, expected] = await Promise.all([ours, redis].map((ask) => ask("COMMAND", "INFO", name)));
        assertEquals(actual.match(/^:.*/gm)?.slice(0, 4), expected.match(/^:.*/gm)?.slice(0, 4), name);
      }
    }));
});
