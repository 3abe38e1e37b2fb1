// Lua scripts, sent through the server.
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { landingTest, releaseTest, tieredTest } from "../../support/tiers.ts";
import { startRedis, withProgram } from "./real_clients.ts";
import { bytes, characters, request, TestClient } from "./test_client.ts";

/** Sends a request, and waits until there is a reply. */
async function ask(redis: TestClient, ...words: readonly string[]): Promise<string> {
  redis.send(request(...words));
  for (;;) {
    const reply = await redis.replies();
    if (reply !== "") return reply.trimEnd().replaceAll("\r\n", " ");
  }
}

/** The reply of a script without keys. */
function evaluate(script: string, ...args: readonly string[]): Promise<string> {
  return ask(new TestClient(), "EVAL", script, "0", ...args);
}

/** Scripts and their RESP replies. */
const RETURNED: Readonly<Record<string, string>> = {
  "return 'a\\0b'": "$3 a\0b",
  "return {1, 3.9, 'x', {2}, true, false, nil, 4}": "*6 :1 :3 $1 x *1 :2 :1 $-1",
  "return {ok = 'FINE'}": "+FINE",
  "return {err = 'NO way'}": "-NO way",
  "return redis.status_reply('FINE')": "+FINE",
  "return redis.error_reply('no')": "-ERR no",
  "return redis.sha1hex('')": "$40 da39a3ee5e6b4b0d3255bfef95601890afd80709",
  "return {KEYS[1] == nil, ARGV[1] == nil, redis.replicate_commands()}": "*3 :1 :1 :1",
  "return": "$-1",
  "return function() end": "$-1",
  "return {double = 1.5}": "$3 1.5",
  "return redis.pcall('GET', KEYS[1])": "-ERR Lua redis lib command arguments must be strings or integers",
};

/** Lua 5.1 expressions and their values as strings. */
const LUA: Readonly<Record<string, string>> = {
  "10 / 2 .. ' ' .. 7 / 2 .. ' ' .. 2 ^ 53": "5 3.5 9.007199254741e+15",
  "tonumber('1766500000') * 1000": "1766500000000",
  "0xffffffff": "4294967295",
  "string.format('%d %05.1f %s', 1766500000000.7, 3.14159, 'x')": "1766500000000 003.1 x",
  "table.getn({1, 2}) + math.pow(2, 3) + select('#', unpack({1, 2, 3}))": "13",
  "loadstring('return KEYS[1] == nil')()": "true",
  "(function() return KEYS end)() == loadstring('return KEYS')()": "true",
  "bit.band(0xff, 0x0f) .. bit.tohex(255) .. bit.bnot(0)": "15000000ff-1",
  "('a=1, b=2'):gsub('(%w)=(%w)', '%2=%1')": "1=a, 2=b",
  "#{'\\1\\35', '\\18\\3'} .. tostring('\\9' < '\\16')": "2true",
  [`cjson.encode({{1, 2.5}, 'é"/\\n', cjson.null, {}})`]: `[[1,2.5],"é\\"\\/\\n",null,{}]`,
  "select(2, pcall(cjson.encode, {[false] = 1}))": "Cannot serialise boolean: table key must be a number or string",
  "cjson.encode_max_depth(1) .. select(2, pcall(cjson.encode, {{1}})) .. cjson.encode_max_depth(1000)":
    "1Cannot serialise, excessive nesting (2)1000",
  "cjson.encode(cmsgpack.unpack(cmsgpack.pack({1, -1, 200, -200, 70000, 2^40, -2^40, 0.5, 0.1, 'x', {a = true}})))":
    `[1,-1,200,-200,70000,1099511627776,-1099511627776,0.5,0.1,"x",{"a":true}]`,
  "table.concat({cmsgpack.unpack_one(cmsgpack.pack('a', 'b'), 0)}, ' ')": "2 a",
  "table.concat({cmsgpack.unpack_limit(cmsgpack.pack('a', 'b'), 2, 0)}, ' ')": "-1 a b",
  "#cmsgpack.pack(('x'):rep(70000)) + #cmsgpack.unpack(cmsgpack.pack(('x'):rep(70000)))": "140005",
  [`cjson.decode('{"a":[1,{"b":"\\\\u00e9"}]}').a[2].b`]: "é",
};

/** Failing scripts and the errors that Redis gives. */
const FAILURES: Readonly<Record<string, RegExp>> = {
  "return a":
    /^-ERR user_script:1: Script attempted to access nonexistent global variable 'a' script: \w{40}, on @user_script:1\.$/,
  "\na = 1": /^-ERR user_script:2: Attempt to modify a readonly table script: \w{40}, on @user_script:2\.$/,
  "redis.call = nil": /Attempt to modify a readonly table/,
  "setmetatable(_G, {})": /Attempt to modify a readonly table/,
  "getmetatable(_G).__index = nil": /Attempt to modify a readonly table/,
  "return os.time()": /nonexistent global variable 'os'/,
  "return require('fs')": /nonexistent global variable 'require'/,
  "redis.call()": /^-ERR Please specify at least one argument/,
  "redis.call('x')": /^-ERR Unknown Redis command called from script script: \w{40}, on @user_script:1\.$/,
  "redis.call('get')": /^-ERR Wrong number of args calling Redis command from script/,
  "redis.call('multi')": /^-ERR This Redis command is not allowed from script/,
  "redis.call('get', {})": /^-ERR Lua redis lib command arguments must be strings or integers/,
  "redis.call('incrby', 'a', 'b')": /^-ERR value is not an integer or out of range script: \w{40}/,
  "return {": /^-ERR Error compiling script \(new function\): user_script:1: /,
  "if true then": /^-ERR Error compiling script \(new function\): user_script:1: 'end' expected near '<eof>'$/,
  "coroutine.yield()": /^-ERR attempt to yield/,
  "error('no')": /^-ERR user_script:1: no script/,
  "error({err = 'NO way'})": /^-NO way script/,

  "return loadstring(string.dump(function() end))()": /attempt to call a nil value/,
  "return cjson.encode({f = redis.call})": /Cannot serialise function/,
  "#!js\nreturn 1": /^-ERR Unexpected engine in script shebang: #!js$/,
  "#!lua flags=x\nreturn 1": /^-ERR Unexpected flag in script shebang: x$/,
};

/** Errors that only RaftKV gives. */
const OTHER_FAILURES: Readonly<Record<string, RegExp>> = {
  "redis.call('pfadd', 'a', 'b')": /^-ERR unknown command 'pfadd'.*does not support HyperLogLog/,
  "return 1 // 2": /unexpected symbol near '\/\/'/,
  "_ENV = nil": /unexpected symbol near '_ENV'/,
  "return (function(...) return arg.n end)()": /nonexistent global variable 'arg'/,
  "local function f() return 1 + f() end return f()": /stack overflow/,
};

/** Scripts that exceed a limit in places where aborting is harder. */
const ENDLESS: readonly string[] = [
  "while true do pcall(function() while true do end end) end",
  "return ('a'):gsub('a', function() while true do pcall(function() while true do end end) end end)",
  "return coroutine.wrap(function() while true do end end)()",
  "return ('a'):rep(10000):find('.-.-.-.-b')",
  "local text = 'a' while true do text = text .. text end",
  "local list = {} while true do list = {list} end",
  "return ('a'):rep(2000000000)",
];

tieredTest(
  await withProgram("redis-server", "redis-server gives the expected script replies", async () => {
    const redis = await startRedis();
    const evaluate = async (script: string): Promise<string> =>
      (await redis.ask(`EVAL "${Array.from(utf8(script), escape).join("")}" 0`)).trimEnd().replaceAll("\r\n", " ");
    try {
      for (const [script, reply] of Object.entries(RETURNED)) assertEquals(await evaluate(script), reply, script);
      for (const [expression, value] of Object.entries(LUA)) {
        assertEquals(textOf(await evaluate(`return tostring((${expression}))`)), value, expression);
      }
      for (const [script, error] of Object.entries(FAILURES)) assertMatch(await evaluate(script), error, script);
    } finally {
      await redis.stop();
    }
  }),
);

function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Escapes a byte for an inline command. */
function escape(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}

function textOf(reply: string): string {
  return new TextDecoder().decode(bytes(reply.replace(/^\$\d+ /, "")));
}

Deno.test("a script's return value becomes the reply", async () => {
  for (const [script, reply] of Object.entries(RETURNED)) assertEquals(await evaluate(script), reply, script);
});

Deno.test("scripts have the semantics of Lua 5.1", async () => {
  for (const [expression, value] of Object.entries(LUA)) {
    const reply = await evaluate(characters(utf8(`return tostring((${expression}))`)));
    assertEquals(textOf(reply), value, expression);
  }
});

Deno.test("math.random differs between runs unless it is seeded", async () => {
  const redis = new TestClient();
  const draw = (seed: string): Promise<string> =>
    ask(redis, "EVAL", `${seed} return {math.random(1000000), math.random(1000000)}`, "0");
  assertNotEquals(await draw(""), await draw(""));
  assertEquals(await draw("math.randomseed('7')"), await draw("math.randomseed(7)"));
  assertNotEquals(await draw("math.randomseed(7)"), await draw("math.randomseed(8)"));
});

landingTest("a script error has a message and a line number", async () => {
  for (const [script, error] of Object.entries({ ...FAILURES, ...OTHER_FAILURES })) {
    assertMatch(await evaluate(script), error, script);
  }
});

landingTest("an endless script is aborted and rolled back", () => assertEnded(["while true do end"]));

releaseTest(
  "pcall, callbacks and coroutines cannot evade the limits",
  () => assertEnded(ENDLESS),
);

async function assertEnded(scripts: readonly string[]): Promise<void> {
  const redis = new TestClient();
  for (const script of scripts) {
    assertMatch(
      await ask(redis, "EVAL", `redis.call('set', 'a', 1) ${script}`, "0"),
      /^-ERR the script (executed|allocated|built)/,
      script,
    );
  }
  assertEquals(await ask(redis, "EXISTS", "a"), ":0");
}

Deno.test("a script reads its own writes and is one log entry", async () => {
  const redis = new TestClient();
  await ask(redis, "MSET", "a", "1", "b", "2");
  const before = redis.node.operations.length;
  const script = `
    redis.call('incr', KEYS[1])
    redis.call('append', KEYS[1], 'x')
    redis.call('rename', KEYS[2], 'c')
    redis.call('msetnx', 'd', 4, 'e', 5)
    redis.call('del', 'e')
    return redis.call('mget', KEYS[1], KEYS[2], 'c', 'd', 'e')`;
  assertEquals(await ask(redis, "EVAL", script, "2", "a", "b"), "*5 $2 2x $-1 $1 2 $1 4 $-1");
  assertEquals(redis.node.operations.slice(before).map(({ type }) => type), [
    "Run",
  ]);
  assertEquals(await ask(redis, "MGET", "a", "b", "c", "d", "e"), "*5 $2 2x $-1 $1 2 $1 4 $-1");
});

Deno.test("writes before a script's own error are kept, as in Redis", async () => {
  const redis = new TestClient();
  assertMatch(await ask(redis, "EVAL", "redis.call('set', 'a', 1) error('no')", "0"), /^-ERR/);
  assertEquals(await ask(redis, "GET", "a"), "$1 1");
});

Deno.test("a script can catch the error of a command", async () => {
  const script = "local reply = redis.pcall('incrby', 'a', 'x') return {reply.err, pcall(redis.call, 'get')}";
  assertMatch(await evaluate(script), /^\*3 \$\d+ ERR value is not an integer or out of range \$-1 /);
});

Deno.test("KEYS and DBSIZE in a script see its writes", async () => {
  const redis = new TestClient();
  await ask(redis, "MSET", "a1", "1", "a2", "2", "b", "3");
  const script = `
    for _, key in ipairs(redis.call('keys', 'a*')) do redis.call('del', key) end
    redis.call('set', 'a3', 3)
    return {redis.call('dbsize'), redis.call('keys', '*')}`;
  assertEquals(await ask(redis, "EVAL", script, "0"), "*2 :2 *2 $2 a3 $1 b");
  assertEquals(await ask(redis, "KEYS", "*"), "*2 $2 a3 $1 b");
});

Deno.test("EVALSHA runs loaded scripts until SCRIPT FLUSH", async () => {
  const redis = new TestClient();
  const name = "a27e7e8a43702b7046d4f6a7ccf5b60cef6b9bd9";
  assertEquals(await ask(redis, "EVALSHA", name, "0"), "-NOSCRIPT No matching script. Please use EVAL.");
  assertEquals(await ask(redis, "SCRIPT", "LOAD", "return 1+1"), `$40 ${name}`);
  assertEquals(await ask(redis, "EVALSHA", name.toUpperCase(), "0"), ":2");
  assertEquals(await ask(redis, "SCRIPT", "EXISTS", name, "other"), "*2 :1 :0");
  assertEquals(await ask(redis, "SCRIPT", "FLUSH"), "+OK");
  assertEquals(await ask(redis, "SCRIPT", "EXISTS", name), "*1 :0");
  assertMatch(await ask(redis, "SCRIPT", "KILL"), /^-NOTBUSY/);
});

Deno.test("read-only scripts cannot write", async () => {
  const redis = new TestClient();
  await ask(redis, "SET", "a", "1");
  assertEquals(await ask(redis, "EVAL_RO", "return redis.call('get', KEYS[1])", "1", "a"), "$1 1");
  const refused = /^-ERR Write commands are not allowed from read-only scripts\. script/;
  assertMatch(await ask(redis, "EVAL_RO", "return redis.call('del', KEYS[1])", "1", "a"), refused);
  assertMatch(await ask(redis, "EVAL", "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])", "1", "a"), refused);
});

Deno.test("numkeys is validated", async () => {
  const redis = new TestClient();
  assertEquals(await ask(redis, "EVAL", "return 1", "-1"), "-ERR Number of keys can't be negative");
  assertEquals(await ask(redis, "EVAL", "return 1", "1"), "-ERR Number of keys can't be greater than number of args");
  assertEquals(await ask(redis, "EVAL", "return 1", "x"), "-ERR value is not an integer or out of range");
});

Deno.test("a script can return RESP3 types", async () => {
  const redis = new TestClient();
  await ask(redis, "HELLO", "3");
  assertEquals(await ask(redis, "EVAL", "return {true, false}", "0"), "*2 :1 _");
  const script =
    "redis.setresp(3) return {true, {double = 1.5}, {map = {a = 1}}, {set = {b = true}}, redis.call('get', 'a') == nil}";
  assertEquals(await ask(redis, "EVAL", script, "0"), "*5 #t ,1.5 %1 $1 a :1 ~1 $1 b #t");
});

Deno.test("concurrent scripts lose no increments", async () => {
  const first = new TestClient();
  const clients = [first, ...Array.from({ length: 9 }, () => new TestClient({ node: first.node }))];
  const script = "redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + ARGV[1])";
  await Promise.all(clients.map(async (client) => {
    for (let i = 0; i < 10; i++) assertEquals(await ask(client, "EVAL", script, "1", "n", "2"), "$-1");
  }));
  assertEquals(await ask(first, "GET", "n"), "$3 200");
});

/** The scripts of redlock for Node. */
const REDLOCK = {
  acquire: `
    for i, key in ipairs(KEYS) do
      if redis.call("exists", key) == 1 then return 0 end
    end
    for i, key in ipairs(KEYS) do redis.call("set", key, ARGV[1], "PX", ARGV[2]) end
    return #KEYS`,
  extend: `
    for i, key in ipairs(KEYS) do
      if redis.call("get", key) ~= ARGV[1] then return 0 end
    end
    for i, key in ipairs(KEYS) do redis.call("pexpire", key, ARGV[2]) end
    return #KEYS`,
  release: `
    local count = 0
    for i, key in ipairs(KEYS) do
      if redis.call("get", key) == ARGV[1] then
        redis.pcall("del", key)
        count = count + 1
      end
    end
    return count`,
};

Deno.test("a redlock lock has one owner until it expires", async () => {
  const redis = new TestClient();
  const lock = (script: string, owner: string, ms = "1000") => ask(redis, "EVAL", script, "2", "a", "b", owner, ms);
  assertEquals(await lock(REDLOCK.acquire, "one"), ":2");
  assertEquals(await lock(REDLOCK.acquire, "two"), ":0");
  assertEquals(await lock(REDLOCK.extend, "two"), ":0");
  assertEquals(await lock(REDLOCK.release, "two"), ":0");
  assertEquals(await lock(REDLOCK.extend, "one", "5000"), ":2");
  assertEquals(await ask(redis, "PTTL", "b"), ":5000");
  redis.node.time = 4_999;
  assertEquals(await lock(REDLOCK.acquire, "two"), ":0");
  redis.node.time = 5_000;
  assertEquals(await lock(REDLOCK.acquire, "two"), ":2");
  assertEquals(await lock(REDLOCK.release, "one"), ":0");
  assertEquals(await lock(REDLOCK.release, "two"), ":2");
  assertEquals(await ask(redis, "EXISTS", "a", "b"), ":0");
});

Deno.test("a redis-py lock can be extended", async () => {
  const redis = new TestClient();
  const extend = `
    local token = redis.call('get', KEYS[1])
    if not token or token ~= ARGV[1] then return 0 end
    local expiration = redis.call('pttl', KEYS[1])
    if not expiration then expiration = 0 end
    if expiration < 0 then return 0 end
    local newttl = ARGV[2]
    if ARGV[3] == "0" then newttl = ARGV[2] + expiration end
    redis.call('pexpire', KEYS[1], newttl)
    return 1`;
  await ask(redis, "SET", "lock", "mine", "NX", "PX", "10000");
  redis.clock.time = redis.node.time = 4_000;
  assertEquals(await ask(redis, "EVAL", extend, "1", "lock", "other", "1000", "0"), ":0");
  assertEquals(await ask(redis, "EVAL", extend, "1", "lock", "mine", "1000", "0"), ":1");
  assertEquals(await ask(redis, "PTTL", "lock"), ":7000");
  assertEquals(await ask(redis, "EVAL", extend, "1", "lock", "mine", "1000", "1"), ":1");
  assertEquals(await ask(redis, "PTTL", "lock"), ":1000");
});

Deno.test("a rate-limiter-flexible window resets when it expires", async () => {
  const redis = new TestClient();
  const consume = `
    redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
    local consumed = redis.call('incrby', KEYS[1], ARGV[1])
    local ttl = redis.call('pttl', KEYS[1])
    if ttl == -1 then
      redis.call('expire', KEYS[1], ARGV[2])
      ttl = 1000 * ARGV[2]
    end
    return {consumed, ttl}`;
  const seen = [];
  for (const time of [1_000, 1_000, 5_000, 10_999, 11_000]) {
    redis.clock.time = redis.node.time = time;
    seen.push(await ask(redis, "EVAL", consume, "1", "n", "1", "10"));
  }
  assertEquals(seen, ["*2 :1 :10000", "*2 :2 :10000", "*2 :3 :6000", "*2 :4 :1", "*2 :1 :10000"]);
});

Deno.test("a sliding-window rate limiter weights the previous window", async () => {
  const redis = new TestClient();
  const consume = `
    local time = redis.call('time')
    local now = time[1] * 1000 + math.floor(time[2] / 1000)
    local window = math.floor(now / ARGV[1])
    local before = tonumber(redis.call('get', KEYS[1] .. ':' .. window - 1) or 0)
    local count = tonumber(redis.call('get', KEYS[1] .. ':' .. window) or 0)
    if before * (1 - now % ARGV[1] / ARGV[1]) + count >= tonumber(ARGV[2]) then return 0 end
    redis.call('incr', KEYS[1] .. ':' .. window)
    redis.call('pexpire', KEYS[1] .. ':' .. window, 2 * ARGV[1])
    return 1`;
  const seen = [];
  for (const time of [100_000, 100_001, 100_002, 101_000, 101_250, 101_500, 101_501, 103_501]) {
    redis.clock.time = redis.node.time = time;
    seen.push(await ask(redis, "EVAL", consume, "1", "n", "1000", "2"));
  }
  assertEquals(seen, [":1", ":1", ":0", ":0", ":1", ":0", ":1", ":1"]);
  assertEquals(await ask(redis, "KEYS", "*"), "*1 $5 n:103");
});
