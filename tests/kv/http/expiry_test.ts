/** Key expiry with `ttl` and `expires`. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { assertProblem, serverTest, type Subject } from "./client.ts";

const JSON_BODY = JSON.stringify({ value: "1" });

/** The expiry time that a read reports. */
async function expiresOf({ ask }: Subject, path: string): Promise<string | null> {
  const response = await ask("GET", path);
  assertEquals(response.status, 200, await response.text());
  return response.headers.get("raftfold-expires");
}

serverTest("a key expires after its ttl, and reads report the expiry time", async (subject) => {
  const { ask, node } = subject;
  node.time = 1_000;
  assertEquals((await ask("PUT", "/kv/a?ttl=10", { body: JSON_BODY })).status, 204);
  assertEquals((await ask("PUT", "/raw/default/b?ttl=10", { body: "1" })).status, 204);
  assertEquals(await (await ask("GET", "/kv/a")).json(), { value: "1", expires: 11_000 });
  for (const path of ["/kv/a", "/raw/default/b"]) assertEquals(await expiresOf(subject, path), "11000");
  const headers = { "content-type": "application/octet-stream" };
  const posted = await ask("POST", "/raw/default", { body: "b", headers });
  assertEquals([posted.headers.get("raftfold-expires"), await posted.text()], ["11000", "1"]);
  node.time = 11_000;
  for (const path of ["/kv/a", "/raw/default/b"]) await assertProblem(await ask("GET", path), 404, "KeyNotFound");
});

serverTest("expires sets an absolute expiry, and a plain PUT clears it", async (subject) => {
  const { ask, node } = subject;
  node.time = 1_000;
  for (const [path, body] of [["/kv/a", JSON_BODY], ["/raw/default/a", "1"]]) {
    await ask("PUT", `${path}?expires=1500`, { body });
    assertEquals(await expiresOf(subject, path), "1500");
    await ask("PUT", path, { body });
    assertEquals(await expiresOf(subject, path), null);
  }
  assertEquals(await (await ask("GET", "/kv/a")).json(), { value: "1" });
  await ask("PUT", "/kv/a?expires=999", { body: JSON_BODY });
  await assertProblem(await ask("GET", "/kv/a"), 404, "KeyNotFound");
});

serverTest("scans report expiry times", async ({ ask, node }) => {
  node.time = 1_000;
  for (const [path, body] of [["a?ttl=10", "1"], ["b", "2"], ["c?expires=1001", "3"]]) {
    await ask("PUT", `/raw/default/${path}`, { body });
  }
  const list = async () => (await (await ask("GET", "/raw/default?encoding=utf8")).json()).pairs;
  const [a, b, c] = [{ key: "a", value: "1", expires: 11_000 }, { key: "b", value: "2" }, { key: "c", value: "3" }];
  assertEquals(await list(), [a, b, { ...c, expires: 1_001 }]);
  node.time = 1_001;
  assertEquals(await list(), [a, b]);
});

serverTest("ttl combines with preconditions and idempotency keys", async ({ ask, node }) => {
  const put = (query: string, headers: HeadersInit) => ask("PUT", `/raw/default/a?${query}`, { body: "1", headers });
  const created = async (headers: HeadersInit): Promise<void> => {
    const response = await put("ttl=1", { "if-none-match": "*", ...headers });
    assertEquals([response.status, await response.text()], [201, ""]);
  };
  await created({});
  await assertProblem(await put("ttl=1", { "if-none-match": "*" }), 412, "PreconditionFailed");
  node.time = 1_000;
  await created({ "idempotency-key": "k" });
  await created({ "idempotency-key": "k" });
  await assertProblem(await put("ttl=2", { "if-none-match": "*", "idempotency-key": "k" }), 422, "Rejected");
});

serverTest("an invalid expiry, or one outside the default column family, is rejected", async ({ ask, node }) => {
  for (const query of ["ttl=0", "ttl=-1", "ttl=1.5", "ttl=x", "ttl=100000000001", "expires=0", "ttl=1&expires=2"]) {
    await assertProblem(await ask("PUT", `/kv/a?${query}`, { body: JSON_BODY }), 400, "BadRequest");
    await assertProblem(await ask("PUT", `/raw/default/a?${query}`, { body: "1" }), 400, "BadRequest");
  }
  const { message } = await assertProblem(await ask("PUT", "/raw/lock/a?ttl=1", { body: "1" }), 400, "BadRequest");
  assertStringIncludes(message, "default");
  assertEquals(node.asked, []);
});
