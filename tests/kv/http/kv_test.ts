import { assertEquals } from "@std/assert";
import { assertProblem, serverTest } from "./client.ts";

serverTest("/kv stores, reads and deletes JSON strings", async ({ ask }) => {
  const put = await ask("PUT", "/kv/a%2Fb", { body: JSON.stringify({ value: "grün" }) });
  assertEquals(put.status, 204);
  assertEquals(await (await ask("GET", "/kv/a%2Fb")).json(), { value: "grün" });
  assertEquals(await (await ask("GET", "/raw/default/a/b")).text(), "grün");
  assertEquals(await (await ask("DELETE", "/kv/a%2Fb")).json(), { deleted: true });
  await assertProblem(await ask("GET", "/kv/a%2Fb"), 404, "KeyNotFound");
});

serverTest("/kv rejects invalid JSON and non-string values", async ({ ask, node }) => {
  for (
    const body of [
      "",
      "x",
      "{}",
      "[]",
      "null",
      '{"value":1}',
      '{"value":"a","more":1}',
      new Uint8Array([0x22, 0xff, 0x22]),
    ]
  ) {
    await assertProblem(await ask("PUT", "/kv/a", { body }), 400, "BadRequest");
  }
  assertEquals(node.asked, []);
});

serverTest("a validation error names the field but not its value", async ({ ask }) => {
  const error = await assertProblem(await ask("PUT", "/kv/a", { body: '{"value":12345}' }), 400, "BadRequest");
  assertEquals(error.message, "Invalid request body: value must be of type string.");
});

serverTest("reading a value that is not UTF-8 from /kv fails", async ({ ask }) => {
  await ask("PUT", "/raw/default/a", { body: new Uint8Array([0xff]) });
  await assertProblem(await ask("GET", "/kv/a"), 422, "NotUtf8");
});

serverTest("/kv has the options of /raw", async ({ ask, node }) => {
  await ask("PUT", "/kv/a?timeoutMs=5", { body: '{"value":""}' });
  await (await ask("GET", "/kv/a?consistency=stale")).body?.cancel();
  assertEquals(node.asked.map(({ options }) => options), [
    { timeoutMs: 5, idempotencyKey: undefined },
    { timeoutMs: undefined, consistency: "stale" },
  ]);
  for (
    const [method, query] of [["GET", "x=1"], ["PUT", "x=1"], ["DELETE", "x=1"], ["GET", "consistency=x"], [
      "PUT",
      "timeoutMs=x",
    ], ["DELETE", "timeoutMs=x"]]
  ) {
    await assertProblem(await ask(method, `/kv/a?${query}`), 400, "BadRequest");
    await assertProblem(await ask(method, "/kv/%zz"), 400, "BadRequest");
  }
});

serverTest("the conditions and idempotency keys of /raw hold for /kv", async ({ ask }) => {
  const put = (value: string, headers: HeadersInit) =>
    ask("PUT", "/kv/a", { body: JSON.stringify({ value }), headers });
  await assertProblem(await put("1", { "if-match": "*" }), 412, "PreconditionFailed");
  const created = await put("2", { "if-none-match": "*" });
  assertEquals([created.status, await created.text()], [201, ""]);
  await assertProblem(await put("3", { "if-none-match": "*" }), 412, "PreconditionFailed");
  assertEquals((await put("4", { "idempotency-key": "k" })).status, 204);
  await assertProblem(await put("5", { "idempotency-key": "k" }), 422, "Rejected");
  assertEquals(await (await ask("GET", "/kv/a")).json(), { value: "4" });
});

serverTest("a value with a lone surrogate is rejected", async ({ ask }) => {
  await assertProblem(await ask("PUT", "/kv/a", { body: '{"value":"\\ud800"}' }), 400, "BadRequest");
  assertEquals((await ask("PUT", "/kv/a", { body: '{"value":"\\ud83d\\ude00"}' })).status, 204);
});
