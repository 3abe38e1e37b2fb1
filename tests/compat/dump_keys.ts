/**
 * Describes every key of a RaftKV node in the form of the stored `expected.json` files.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { writeAll } from "../../effects/kv/redis/socket.ts";
import { readReply } from "../kv/redis/real_clients.ts";
import { bytes, request } from "../kv/redis/test_client.ts";

/** A RESP2 reply. Strings have one character per byte. */
type Reply = string | number | null | Reply[];
type Ask = (...words: string[]) => Promise<Reply>;

interface Page {
  readonly pairs: readonly { readonly key: string; readonly value: string; readonly expires?: number }[];
  readonly next: string | null;
}

/** Maps "FAMILY KEY" to the value, or its hash if it is long, followed by the expiry time. */
export async function dumpKeys(http: string, ask: Ask): Promise<Record<string, string>> {
  const dump: Record<string, string> = {};
  const add = (family: string, key: string, value: string, expires = -1): void => {
    dump[`${family} ${key.replace(/[^ -~]/g, encodeURIComponent)}`] = expires > 0 ? `${value} until ${expires}` : value;
  };
  for (const family of ["default", "lock", "write"]) {
    for (let start: string | null = ""; start !== null;) {
      const query: URLSearchParams = new URLSearchParams({ start, limit: "200", consistency: "stale" });
      const { next, pairs }: Page = await (await fetch(`http://${http}/raw/${family}?${query}`)).json();
      for (const { expires, key, value } of pairs) {
        add(family, atob(key), value.length > 80 ? hash(Uint8Array.fromBase64(value)) : atob(value), expires);
      }
      start = next;
    }
  }
  // HTTP lists only strings.
  for (const key of await ask("KEYS", "*") as string[]) {
    const type = await ask("TYPE", key) as string;
    if (type === "string") continue;
    const json = JSON.stringify(await readCollection(type, key, ask));
    add("default", key, `${type} ${json.length > 200 ? hash(json) : json}`, Number(await ask("PEXPIRETIME", key)));
  }
  return dump;
}

/** Both iterates and looks up, because the two use different parts of the stored trees. */
async function readCollection(type: string, key: string, ask: Ask): Promise<Reply> {
  const lookUp = async (command: string, members: string[]): Promise<Reply> => [
    members,
    await ask(command, key, ...members),
  ];
  switch (type) {
    case "list":
      return [await ask("LRANGE", key, "0", "-1"), await ask("LLEN", key)];
    case "set":
      return await lookUp("SMISMEMBER", (await ask("SMEMBERS", key) as string[]).sort());
    case "zset":
      return await lookUp("ZMSCORE", await ask("ZRANGE", key, "0", "-1") as string[]);
    case "hash": {
      const fields = await ask("HKEYS", key) as string[];
      return await lookUp("HMGET", fields.length > 128 ? fields.sort() : fields); // Only small hashes have an order.
    }
    default: {
      const info = await ask("XINFO", "STREAM", key) as Reply[];
      const fields = ["length", "last-generated-id", "entries-added", "max-deleted-entry-id"];
      return [await ask("XRANGE", key, "-", "+"), ...fields.map((name) => info[info.indexOf(name) + 1])];
    }
  }
}

function hash(data: string | Uint8Array): string {
  return `sha256 ${createHash("sha256").update(data).digest("hex")}`;
}

/** Runs `work` with a binary-safe Redis connection. */
export async function withRedisClient(address: string, work: (ask: Ask) => Promise<void>): Promise<void> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(address.split(":")[1]) });
  await work(async (...words) => {
    await writeAll(connection, bytes(request(...words)));
    return parseReply(await readReply(connection));
  });
}

function parseReply(text: string): Reply {
  let at = 0;
  const take = (end: number): string => text.slice(at, (at = end + 2) - 2);
  const next = (): Reply => {
    const line = take(text.indexOf("\r\n", at));
    const [type, number] = [line[0], Number(line.slice(1))];
    if (type === "-") throw new Error(line);
    if (type === "+") return line.slice(1);
    if (type === ":") return number;
    if (number < 0) return null;
    return type === "*" ? Array.from({ length: number }, next) : take(at + number);
  };
  return next();
}
