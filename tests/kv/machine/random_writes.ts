// Random requests of every kind that a client can send through the log, except those that flush the database.
import type { Random } from "../../../effects/base/random/random.ts";

/**
 * In these templates, a capital letter after a colon is a placeholder. K is one of many string keys, N a new key, and H,
 * L, S, Z and X a hash, list, set, sorted set and stream. F is a short word, V a value and I an integer.
 */
const TEMPLATES = `
  set :K :V, setex :K 900 :V, psetex :N 900000 :V, setnx :N :V, getset :K :V, getdel :K, getex :K ex 900, mset :K :V :N :V,
  msetnx :N :V, cas :K :F :V, append :K :V, setrange :N :I :F, incr :N, decr :N, incrby :N :I, decrby :N :I,
  incrbyfloat :N 0.5, setbit :N :I 1, bitop or :N :K :K, del :K, unlink :K, rename :K :N, renamenx :K :N, rename :L :N,
  copy :K :N, copy :H :N, expire :K 900, pexpire :K 900000, expireat :K 4000000000, pexpireat :K 4000000000000, persist :K,
  sort :L alpha store :N, hset :H :F :V, hmset :H :F :V, hsetnx :H :F :V, hdel :H :F, hincrby :H n :I, hincrbyfloat :H x 0.5,
  lpush :L :V, rpush :L :V :V, lpushx :L :V, rpushx :L :V, lpop :L, rpop :L, blpop :L 0.001, brpop :L 0.001,
  lmpop 1 :L left, blmpop 0.001 1 :L left, rpoplpush :L :N, brpoplpush :L :N 0.001, lmove :L :N left right,
  blmove :L :N left right 0.001, lset :L 0 :V, ltrim :L 1 -1, linsert :L before :F :V, lrem :L 1 :F, sadd :S :F :F :F,
  srem :S :F, smove :S :N :F, spop :S, sinterstore :N :S :S, sunionstore :N :S :S, sdiffstore :N :S :S, zadd :Z :I :F :I :F,
  zincrby :Z :I :F, zrem :Z :F, zpopmin :Z, zpopmax :Z, bzpopmin :Z 0.001, bzpopmax :Z 0.001, zmpop 1 :Z min,
  bzmpop 0.001 1 :Z min, zrangestore :N :Z 0 -1, zremrangebyrank :Z 0 0, zremrangebyscore :Z :I :I, zremrangebylex :Z [a [a,
  zunionstore :N 2 :Z :Z, zinterstore :N 2 :Z :Z, zdiffstore :N 2 :Z :Z, xadd :X * :F :V, xtrim :X maxlen 50, xdel :X 1-1,
  xsetid :X 0-1, publish :F :V, spublish :F :V, watch :N, script load :R, eval :R 0, eval :E 1 :N :V, eval :O 1 :N :I
`.trim().split(/,\s+/).map((template) => template.split(" "));

/** The names of the commands that have a template. */
export const RANDOM_COMMANDS: ReadonlySet<string> = new Set(TEMPLATES.map(([name]) => name));

/** Returns a function that draws requests. The string keys are `key:0` and so on, up to `keys`. */
export function randomWrites(random: Random, keys: number): () => string[] {
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const size = (max: number): number => Math.floor(max ** random.next());
  const placeholders: Readonly<Record<string, () => string>> = {
    ":K": () => `key:${below(keys)}`,
    ":N": () => `new:${below(1e9)}`.padEnd(size(300), "n"),
    ...Object.fromEntries([..."HLSZX"].map((type) => [`:${type}`, () => `${type}:${below(3)}`])),
    ":F": () => `f${below(2_000)}`,
    ":V": () => "v".repeat(size(20_000)),
    ":I": () => `${size(3_000_000)}`,
    ":R": () => `return ${below(1e9)} --${"c".repeat(size(5_000))}`,
    // Redis lets both scripts add data at `maxmemory`: one has begun to write, and the other declares it.
    ":E": () => "redis.call('del', 'missing') return redis.call('set', KEYS[1], ARGV[1])",
    ":O": () => "#!lua flags=allow-oom\nreturn redis.call('setrange', KEYS[1], ARGV[1], 'x')",
  };
  return () => TEMPLATES[below(TEMPLATES.length)].map((word) => placeholders[word]?.() ?? word);
}
