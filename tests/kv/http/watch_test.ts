/** `GET /watch`: key changes as server-sent events. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/machine/command.ts";
import { httpServer } from "../../../effects/kv/http/mod.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { right } from "../../support/either.ts";
import { startThree } from "../cluster.ts";
import { assertProblem, serverTest, type Subject } from "./client.ts";
import { servedKv } from "../../runtime/status/served_kv.ts";
import { landingTest } from "../../support/tiers.ts";

const bytes = (text: string): Bytes => new TextEncoder().encode(text);
const TIME = 1_767_225_600_000;

function put(key: string, value: string): KvCommand {
  return { type: "Set", cf: "default", key: bytes(key), value: bytes(value), condition: "always", returnOld: false };
}

function addEvent({ node }: Subject, index: number, command: KvCommand, reply?: KvReply): void {
  node.emit({ type: "Applied", index, time: TIME, command, ...reply === undefined ? {} : { reply } });
}

/** Reads a watch stream until it contains `last`. */
async function listen(
  { ask }: Pick<Subject, "ask">,
  path: string,
  last: string,
  headers: HeadersInit = {},
): Promise<string> {
  const response = await ask("GET", path, { headers, signal: AbortSignal.timeout(10_000) });
  assertEquals([response.status, response.headers.get("content-type")], [200, "text/event-stream"]);
  let text = "";
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    if (text.includes(last)) break;
  }
  // Without data, some clients would ignore the first id.
  const position = 'event: position\ndata:{"type":"position"}\n';
  assertEquals(text.slice(0, position.length + 4), `${position}id: `);
  return text.slice(position.length);
}

serverTest("a watch sends the event that docs/reference/http.md shows", async (subject) => {
  addEvent(subject, 17, put("user:1", "Ann"));
  const [, event] = (await listen(subject, "/watch?after=16", "Ann")).split("\n\n");
  assertStringIncludes(Deno.readTextFileSync("docs/reference/http.md").replaceAll("\r", ""), `text\n${event}\n\`\`\``);
});

serverTest("a watch reports changes under its prefix after the given event id", async (subject) => {
  addEvent(subject, 10, put("a1", "before"));
  addEvent(subject, 11, put("a2", "x\ny"));
  addEvent(subject, 12, put("b", "other"));
  addEvent(subject, 13, { type: "Delete", cf: "default", keys: [bytes("a1"), bytes("b")] });
  addEvent(subject, 14, { type: "Increment", cf: "default", key: bytes("a3"), by: 2n }, {
    type: "Integer",
    value: 42n,
  });
  addEvent(subject, 15, { type: "AppendValue", cf: "default", key: bytes("a3"), value: bytes("1") }, {
    type: "Count",
    count: 3,
  });
  addEvent(subject, 16, { type: "Clear", cf: "lock" });
  addEvent(subject, 17, { type: "Clear", cf: "default" });
  addEvent(subject, 18, put("a4", "z".repeat(70_000)));
  const all = `id: 10

id: 11
data: {"type":"set","time":${TIME},"key":"a2","value":"x\\ny"}

id: 13.1
data: {"type":"deleted","time":${TIME},"key":"a1"}

id: 14
data: {"type":"set","time":${TIME},"key":"a3","value":"42"}

id: 15
data: {"type":"set","time":${TIME},"key":"a3","length":3}

id: 17
data: {"type":"cleared","time":${TIME}}

id: 18
data: {"type":"set","time":${TIME},"key":"a4","length":70000}

`;
  assertEquals(await listen(subject, "/watch?prefix=a&after=10", "70000"), all);
  // EventSource reconnects with its original URL and sends its position in the header.
  const rest = await listen(subject, "/watch?prefix=a&after=3", "70000", { "last-event-id": "13.1" });
  assertEquals(rest, `id: 13.1${all.slice(all.indexOf("\n\nid: 14"))}`);
});

serverTest("a watch resumes in the middle of an entry, and its ids carry the epoch", async (subject) => {
  const command = { type: "Delete", cf: "default", keys: ["a", "b", "c"].map(bytes) } as const;
  subject.node.emit({ type: "Applied", index: 17, epoch: 5, time: TIME, command });
  addEvent(subject, 18, put("end", ""));
  const text = await listen(subject, "/watch?after=17.1%405", "end");
  assertEquals(text.match(/(?<=id: ).*|(?<="key":")\w+/g), ["17.1@5", "17.2@5", "b", "17@5", "c", "18", "end"]);
});

serverTest("binary keys and values are sent as base64", async (subject) => {
  addEvent(subject, 10, {
    ...put("", "") as KvCommand & { type: "Set" },
    key: Uint8Array.of(255),
    value: Uint8Array.of(0),
  });
  assertStringIncludes(await listen(subject, "/watch?after=9", "key"), '"key":{"base64":"/w=="},"value":"\\u0000"');
  const text = await listen(subject, "/watch?after=9&encoding=base64&prefix=/w==", "key");
  assertStringIncludes(text, '"key":"/w==","value":"AA=="');
});

serverTest("compacted changes are reported as missed", async (subject) => {
  subject.node.emit({ type: "Missed", index: 20 });
  assertEquals(await listen(subject, "/watch?after=1", "missed"), 'id: 1\n\nid: 20\ndata: {"type":"missed"}\n\n');
});

serverTest("invalid watches and watches beyond the limit are rejected", async (subject) => {
  const { ask } = subject;
  for (const query of ["after=-1", "after=1.0", "after=x", "prefix=%2", "encoding=hex", "start=a"]) {
    await assertProblem(await ask("GET", `/watch?${query}`), 400, "BadRequest");
  }
  await assertProblem(await ask("GET", "/watch?cf=none"), 404, "UnknownFamily");
  assertEquals((await ask("HEAD", "/watch")).status, 200);
  const first = await ask("GET", "/watch");
  await assertProblem(await ask("GET", "/watch"), 429, "Overloaded");
  await first.body?.cancel();
  let status = 429; // the server notices the disconnect asynchronously
  while (status === 429) {
    const next = await ask("GET", "/watch");
    status = next.status;
    await next.body?.cancel();
  }
  assertEquals(status, 200);
}, { limits: { maxWatchers: 1 } });

landingTest(
  "a watch resumes on another node without gaps or duplicates",
  async () => {
    const nodes = (await startThree()).map((node) => ({
      node,
      server: right(httpServer({ listen: "127.0.0.1:0", node, clock: systemClock })),
    }));
    const keys: string[] = [];
    let id = "0";
    for (const [i, { node, server }] of nodes.entries()) {
      for (const key of [`${i}a`, `${i}b`]) right(await node.propose(put(key, ""), { timeoutMs: 20_000 }));
      const response = await fetch(`http://${server.address}/watch`, { headers: { "last-event-id": id } });
      for await (const text of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
        for (const [, key] of text.matchAll(/"key":"(.*?)"/g)) keys.push(key);
        id = text.match(/(?<=^id: ).*$/gm)?.at(-1) ?? id;
        if (keys.length < 2 * i + 2) continue;
        await server.close(); // the stream ends
        if (i < 1) await node.close();
      }
    }
    assertEquals(keys, ["0a", "0b", "1a", "1b", "2a", "2b"]);
    for (const { node } of nodes) await node.close({ transferLeadership: false });
  },
);

landingTest("every node reports an expiry once, under the same event id", async () => {
  await using kv = await servedKv();
  const { headers } = kv;
  const store = async (path: string) =>
    assertEquals(await kv.statusCode(1, `/raw/default/${path}`, { method: "PUT", headers }), 204);
  for (const path of ["a?ttl=1", "b?ttl=1"]) await store(path);
  await kv.clock.advance(3_000);
  await store("end");
  await kv.clock.advance(500);
  const watch = (id: number, after: string) =>
    listen({ ask: (_, path, init) => fetch(kv.url(id) + path, init) }, `/watch?after=${after}`, "end", headers);
  const expiries = (text: string) =>
    [...text.matchAll(/id: (.*)\n.*"key":"(.)","expired":true/g)].map(([, id, key]) => ({ id, key }));
  const all = expiries(await watch(1, "0"));
  assertEquals(all.map(({ key }) => key), ["a", "b"]);
  assertEquals(expiries(await watch(2, all[0].id)), all.slice(1));
});
