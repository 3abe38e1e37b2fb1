// A program that prints each large request's reply, and the memory that stays reachable after it. It needs `--expose-gc`.
import process from "node:process";
import { Replica, type Words } from "./replica.ts";

declare const gc: () => void;

const ELEMENTS = 15_000;
const FILL = "local t = {} for i = 1, 5e4 do t[i] = {} end ";
const TEXT = "local s = ('x'):rep(4e6) ";
const script = (source: string): Words => ["eval", source, 0];

const REQUESTS: Record<string, () => Words> = {
  "a script that returns": () => script(`${FILL} return #t`),
  "a script that fails": () => script(`${FILL} error('on purpose')`),
  "a script that is aborted": () => script(`${FILL} while true do end`),
  "a closure": () => script(`${FILL} return (function() return #t end)()`),
  "a suspended coroutine": () => script(`coroutine.resume(coroutine.create(function() ${FILL} coroutine.yield() end))`),
  "a wrapped coroutine": () => script(`coroutine.wrap(function() ${FILL} coroutine.yield() end)()`),
  "an iterator": () => script(`${TEXT} return s:gmatch('x')()`),
  "loaded code": () => script("return type(loadstring(('a=b '):rep(2e4)))"),
  "arguments": () => [...script("return #ARGV[1]"), "x".repeat(4e6)],
  "JSON": () => script(`${TEXT} return #cjson.decode(cjson.encode({ s }))`),
  "MessagePack": () => script(`${TEXT} return #cmsgpack.unpack(cmsgpack.pack({ s }))`),
  "upper case": () => script(`${TEXT} return #s:upper()`),
  "a range": () => ["lrange", "list", 0, -1],
  "a sort": () => ["sort", "list", "alpha"],
  "a union": () => ["sunion", "set", "set"],
};

async function reachableBytes(): Promise<number> {
  // V8 counts a buffer as freed only by the next collection.
  for (let i = 0; i < 2; i++) {
    await new Promise((resolve) => setTimeout(resolve));
    gc();
  }
  const { external, heapUsed } = process.memoryUsage();
  return external + heapUsed;
}

const replica = new Replica();
const replyTo = async (request: () => Words): Promise<string> =>
  [...`${await replica.ask(...request())}`.slice(0, 80)].join(""); // a slice alone would keep the whole reply
for (let at = 0; at < ELEMENTS; at += 1_000) {
  const numbers = Array.from({ length: 1_000 }, (_, i) => at + i);
  await replica.ask("rpush", "list", ...numbers);
  await replica.ask("sadd", "set", ...numbers);
}
// Small reads fill the cache of pages, which has its own limit.
for (let at = 0; at < ELEMENTS; at += 10) {
  await replica.ask("lindex", "list", at);
  await replica.ask("sismember", "set", at);
}
const rows = [];
for (const [name, request] of Object.entries(REQUESTS)) {
  // Displaces what the previous request kept, which would otherwise cancel out what this one keeps.
  await replica.ask(...script("return cjson.decode('1')"));
  const before = await reachableBytes();
  const reply = await replyTo(request);
  rows.push({ name, reply, keptBytes: await reachableBytes() - before });
}
console.log(JSON.stringify(rows));
