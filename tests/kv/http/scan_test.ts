import { assertEquals } from "@std/assert";
import { callOf } from "../engine/replica.ts";
import { assertProblem, serverTest, type Subject } from "./client.ts";

async function fill({ ask }: Subject, keys: readonly string[]): Promise<void> {
  for (const key of keys) await ask("PUT", `/raw/default/${encodeURIComponent(key)}`, { body: `value of ${key}` });
}

async function scan({ ask }: Subject, query: string): Promise<unknown> {
  const response = await ask("GET", `/raw/default${query}`);
  assertEquals([response.status, response.headers.get("content-type")], [200, "application/json"]);
  return await response.json();
}

serverTest("a scan returns pairs in key order with a cursor for the next page", async (subject) => {
  await fill(subject, ["b", "a", "c"]);
  assertEquals(await scan(subject, "?encoding=utf8&limit=2"), {
    pairs: [{ key: "a", value: "value of a" }, { key: "b", value: "value of b" }],
    next: "c",
  });
  assertEquals(await scan(subject, "?encoding=utf8&start=c"), {
    pairs: [{ key: "c", value: "value of c" }],
    next: null,
  });
  assertEquals(await scan(subject, "?encoding=utf8&start=d"), { pairs: [], next: null });
});

serverTest("scans use base64 by default, including for `start`", async (subject) => {
  const { ask } = subject;
  await ask("PUT", "/raw/default/%FB%FF", { body: new Uint8Array([0, 1, 2]) });
  await ask("PUT", "/raw/default/%FB%FE", { body: "a" });
  assertEquals(await scan(subject, "?limit=1"), { pairs: [{ key: "+/4=", value: "YQ==" }], next: "+/8=" });
  const rest = { pairs: [{ key: "+/8=", value: "AAEC" }], next: null };
  for (const start of [encodeURIComponent("+/8="), "+/8=", "-_8"]) {
    assertEquals(await scan(subject, `?start=${start}`), rest);
  }
});

serverTest("a utf8 scan fails on keys and values that are not UTF-8", async ({ ask }) => {
  await ask("PUT", "/raw/default/%FF", { body: "1" });
  await assertProblem(await ask("GET", "/raw/default?encoding=utf8"), 422, "NotUtf8");
  await ask("DELETE", "/raw/default/%FF").then(({ body }) => body?.cancel());
  await ask("PUT", "/raw/default/a", { body: new Uint8Array([0xff]) });
  await assertProblem(await ask("GET", "/raw/default?encoding=utf8"), 422, "NotUtf8");
  await ask("PUT", "/raw/default/a", { body: "1" });
  await ask("PUT", "/raw/default/%FF", { body: "1" });
  await assertProblem(await ask("GET", "/raw/default?encoding=utf8&limit=1"), 422, "NotUtf8"); // the invalid key is the cursor
});

serverTest("UTF-8 keeps a byte order mark, and a plus in a query is a space", async (subject) => {
  await fill(subject, ["\ufeffa b"]);
  const { pairs: [{ key }] } = JSON.parse(JSON.stringify(await scan(subject, "?encoding=utf8&start=%EF%BB%BFa+b")));
  assertEquals(key, "\ufeffa b");
});

serverTest("`limit` has bounds and a default", async (subject) => {
  const { ask, node } = subject;
  for (const query of ["", "?limit=1", "?limit=1000"]) await scan(subject, query);
  assertEquals(
    node.asked.map((asked) => asked.type === "read" && asked.query.type === "Scan" && asked.query.limit),
    [100, 1, 1000],
  );
  for (const limit of ["0", "1001", "x", ""]) {
    await assertProblem(await ask("GET", `/raw/default?limit=${limit}`), 400, "BadRequest");
  }
});

serverTest("the default of `limit` is never above the limit of the server", async (subject) => {
  await scan(subject, "");
  const [asked] = subject.node.asked;
  assertEquals(asked.type === "read" && asked.query.type === "Scan" && asked.query.limit, 10);
}, { limits: { maxScan: 10 } });

serverTest("a scan accepts read options and rejects unknown parameters", async ({ ask, node }) => {
  await (await ask("GET", "/raw/lock?consistency=stale&timeoutMs=9")).body?.cancel();
  const [asked] = node.asked;
  assertEquals([asked.type, asked.options], ["read", { consistency: "stale", timeoutMs: 9 }]);
  assertEquals(asked.type === "read" && asked.query.type === "Scan" && asked.query.cf, "lock");
  for (const query of ["encoding=hex", "start=%", "start=a", "end=b", "consistency=x", "timeoutMs=x"]) {
    await assertProblem(await ask("GET", `/raw/default?${query}`), 400, "BadRequest");
  }
});

/** Three keys with a common prefix that are too long for a URL, between two short keys. */
const LONG_KEYS = ["x1", "x2", "x3"].map((end) => "k".repeat(100_000) + end);

async function storeAll({ node }: Subject, keys: readonly string[]): Promise<void> {
  for (const name of keys) {
    const key = new TextEncoder().encode(name);
    const value = key.subarray(-2);
    await node.propose({ type: "Set", cf: "default", key, value, condition: "always", returnOld: false });
  }
}

for (const encoding of ["utf8", "base64"]) {
  serverTest(`a ${encoding} scan can page past keys of any length`, async (subject) => {
    const keys = ["a", ...LONG_KEYS, "z"];
    await storeAll(subject, keys);
    const found: string[] = [];
    for (let start: string | null = ""; start !== null;) {
      const query = new URLSearchParams({ start, encoding, limit: "1" });
      const page: unknown = await scan(subject, `?${query}`);
      const { pairs, next }: { pairs: { key: string }[]; next: string | null } = JSON.parse(JSON.stringify(page));
      found.push(...pairs.map(({ key }) => encoding === "utf8" ? key : atob(key)));
      start = next;
    }
    assertEquals(found.map((key) => key.slice(-2)), ["a", "x1", "x2", "x3", "z"]);
    assertEquals(found.filter((key, i) => key !== keys[i]), []);
  });
}

async function deleteAll({ node }: Subject, keys: readonly string[]): Promise<void> {
  await node.propose({ type: "Delete", cf: "default", keys: keys.map((key) => new TextEncoder().encode(key)) });
}

async function page(subject: Subject, start: string, limit: number): Promise<{ values: string[]; next: string }> {
  const query = new URLSearchParams({ start, encoding: "utf8", limit: `${limit}` });
  const { pairs, next } = JSON.parse(JSON.stringify(await scan(subject, `?${query}`)));
  return { values: pairs.map(({ value }: { value: string }) => value), next };
}

const DELETIONS = [
  ["the next key", [LONG_KEYS[1]], ["x3"]],
  ["the last key of the page", [LONG_KEYS[0]], ["x2", "x3"]],
  ["every long key", LONG_KEYS, []],
] as const;

for (const [name, deleted, rest] of DELETIONS) {
  serverTest(`a scan of long keys repeats no pair after ${name} was deleted`, async (subject) => {
    await storeAll(subject, LONG_KEYS);
    const { next } = await page(subject, "", 1);
    await deleteAll(subject, deleted);
    assertEquals((await page(subject, next, 10)).values, [...rest]);
  });
}

serverTest("a scan fails if its position among long keys is lost", async (subject) => {
  await storeAll(subject, [...LONG_KEYS, `${LONG_KEYS[2]}x4`]);
  const { next } = await page(subject, "", 2);
  await deleteAll(subject, LONG_KEYS.slice(1));
  const query = new URLSearchParams({ start: next, encoding: "utf8" });
  await assertProblem(await subject.ask("GET", `/raw/default?${query}`), 409, "OperationFailed");
});

serverTest("a scan never loses its position among long keys that differ early", async (subject) => {
  const keys = ["a", "b", "c", "d"].map((name) => `${name}${"€".repeat(10_000)}${name}${name}`);
  await storeAll(subject, keys);
  const { next } = await page(subject, "", 2);
  await deleteAll(subject, keys.slice(1, 3));
  assertEquals((await page(subject, next, 10)).values, ["dd"]);
});

serverTest("a scan gets past long keys that hold collections", async (subject) => {
  await storeAll(subject, [LONG_KEYS[0], "z9"]);
  const calls = LONG_KEYS.slice(1).map((key) => callOf(["rpush", key, "element"]));
  await subject.node.propose({ type: "Run", cf: "default", calls });
  const found: string[] = [];
  let start: string | null = "";
  for (let pages = 0; start !== null && pages < 5; pages++) {
    const { values, next } = await page(subject, start, 1);
    found.push(...values);
    start = next;
  }
  assertEquals([found, start], [["x1", "z9"], null]);
});

serverTest("POST reads, lists and removes keys that are too long for a URL", async (subject) => {
  const { ask } = subject;
  await storeAll(subject, LONG_KEYS);
  const headers = { "content-type": "application/octet-stream" };
  const post = (query: string, more = {}) =>
    ask("POST", `/raw/default${query}`, { body: LONG_KEYS[1], headers: { ...headers, ...more } });
  assertEquals(await (await post("")).text(), "x2");
  const { pairs } = await (await post("?action=list&encoding=utf8")).json();
  assertEquals(pairs.map(({ value }: { value: string }) => value), ["x2", "x3"]);
  await assertProblem(await post("?action=delete", { "if-none-match": "*" }), 412, "PreconditionFailed");
  assertEquals(await (await post("?action=delete")).json(), { deleted: true });
  await assertProblem(await post("?action=get"), 404, "KeyNotFound");
  for (const query of ["?action=put", "?action=get&limit=1", "?action=delete&consistency=stale"]) {
    await assertProblem(await post(query), 400, "BadRequest");
  }
});

serverTest("POST /raw requires a content type that forces a CORS preflight", async ({ ask, node }) => {
  for (const type of ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data"]) {
    const init = { body: "a", headers: { "content-type": type } };
    await assertProblem(await ask("POST", "/raw/default?action=delete", init), 415, "UnsupportedMediaType");
  }
  assertEquals(node.asked, []);
});
