/** `POST /transaction`: several operations at once, all or nothing. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { assertProblem, serverTest, type Subject } from "./client.ts";

function post({ ask }: Subject, body: unknown, headers: HeadersInit = {}): Promise<Response> {
  const type = { "content-type": "application/json", ...headers };
  return ask("POST", "/transaction", { body: JSON.stringify(body), headers: type });
}

async function results(subject: Subject, body: unknown): Promise<unknown> {
  const response = await post(subject, body);
  const text = await response.text();
  assertEquals(response.status, 200, text);
  return JSON.parse(text).results;
}

serverTest("a transaction has a result for each operation", async (subject) => {
  subject.node.time = 1_000;
  const operations = [
    { put: { key: "a", value: "1" } },
    { get: { key: "a" } },
    { increment: { key: "a" } },
    { increment: { key: "a", by: -5 } },
    { expire: { key: "a", ttl: 60 } },
    { expire: { key: "none", ttl: 60 } },
    { get: { key: "a" } },
    { get: { key: "none" } },
    { delete: { key: "a" } },
    { delete: { key: "a" } },
    { put: { key: { base64: "/w==" }, value: { base64: "AP8=" }, expires: 5_000 } },
    { get: { key: { base64: "/w==" } } },
  ];
  assertEquals(await results(subject, { do: operations }), [
    {},
    { value: "1" },
    { value: "2" },
    { value: "-3" },
    { exists: true },
    { exists: false },
    { value: "-3", expires: 61_000 },
    { value: null },
    { deleted: true },
    { deleted: false },
    {},
    { value: { base64: "AP8=" }, expires: 5_000 },
  ]);
  assertEquals(subject.node.asked.length, 1);
});

serverTest("nothing is executed if a condition does not hold, and the answer says which", async (subject) => {
  await results(subject, { do: [{ put: { key: "a", value: "1" } }] });
  const met = [{ key: "a", value: "1" }, { key: "a", exists: true }, { key: "b", exists: false }];
  for (const one of [{ key: "a", value: "2" }, { key: "a", exists: false }, { key: "b", exists: true }]) {
    const response = await post(subject, { if: [...met, one], do: [{ put: { key: "a", value: "3" } }] });
    assertEquals((await assertProblem(response, 412, "PreconditionFailed")).member, "if.3");
  }
  const both = [{ put: { key: "b", value: "" } }, { get: { key: "a" } }];
  assertEquals(await results(subject, { if: met, do: both }), [{}, { value: "1" }]);
});

serverTest("nothing is executed if an operation fails, and the answer says which", async (subject) => {
  const operations = [{ get: { key: "a" } }, { put: { key: "a", value: "x" } }, { increment: { key: "a" } }];
  const error = await assertProblem(await post(subject, { do: operations }), 409, "OperationFailed");
  assertEquals([error.member, error.executed], ["do.2", "no"]);
  assertStringIncludes(error.message, "NotAnInteger");
  assertEquals(await results(subject, { do: [{ get: { key: "a" } }] }), [{ value: null }]);
});

serverTest("an invalid transaction is rejected with the path of the invalid field", async (subject) => {
  const wrong: readonly [place: string, body: unknown][] = [
    ["do", {}],
    ["do", { do: {} }],
    ["do.0", { do: [{}] }],
    ["do.1", { do: [{ get: { key: "a" } }, { get: { key: "a" }, delete: { key: "a" } }] }],
    ["do.0", { do: [{ lock: { key: "a" } }] }],
    ["do.0.get.key", { do: [{ get: { key: 1 } }] }],
    ["do.0.get.key", { do: [{ get: { key: "\ud800" } }] }],
    ["do.0.get.key", { do: [{ get: { key: { base64: "?" } } }] }],
    ["do.0.get.key", { do: [{ get: { key: { base64: "", more: 1 } } }] }],
    ["do.0.put.value", { do: [{ put: { key: "a" } }] }],
    ["do.0.put.ttl", { do: [{ put: { key: "a", value: "", ttl: 0 } }] }],
    ["ttl", { do: [{ put: { key: "a", value: "", ttl: 1, expires: 1 } }] }],
    ["do.0.increment.by", { do: [{ increment: { key: "a", by: 1.5 } }] }],
    ["if.0", { if: [{ key: "a" }], do: [] }],
    ["if.0", { if: [{ key: "a", value: "", exists: true }], do: [] }],
    ["if.0.key", { if: [{ value: "" }], do: [] }],
    ["3 items", { do: Array(4).fill({ get: { key: "a" } }) }],
  ];
  for (const [place, body] of wrong) {
    assertStringIncludes((await assertProblem(await post(subject, body), 400, "BadRequest")).message, place);
  }
  const simple = await subject.ask("POST", "/transaction", { body: '{"do":[]}' });
  await assertProblem(simple, 415, "UnsupportedMediaType");
  assertEquals(subject.node.asked, []);
}, { limits: { maxOperations: 3 } });

serverTest("a transaction can be repeated with its Idempotency-Key, unless it reads", async (subject) => {
  const headers = { "idempotency-key": "k" };
  const body = { do: [{ increment: { key: "n" } }] };
  for (let i = 0; i < 2; i++) {
    assertEquals(await (await post(subject, body, headers)).json(), { results: [{ value: "1" }] });
  }
  await assertProblem(await post(subject, { do: [{ get: { key: "n" } }] }, headers), 400, "BadRequest");
});

serverTest("the total size of the values that a transaction reads is limited", async (subject) => {
  await subject.ask("PUT", "/raw/default/a", { body: new Uint8Array(8 << 20) });
  const error = await assertProblem(
    await post(subject, { do: Array(9).fill({ get: { key: "a" } }) }),
    409,
    "OperationFailed",
  );
  assertEquals(error.member, "do.8");
});
