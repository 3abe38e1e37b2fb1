// No value of the user's code can damage the log or the configuration of `startHost`.
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { Buffer } from "node:buffer";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { left, right } from "../support/either.ts";
import { HostCluster, TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";
import { failureOf, soleLeader } from "./sole_host.ts";

const utf8 = (text: string) => new TextEncoder().encode(text);
const decode = (data: unknown) => E.right(data instanceof Uint8Array ? new TextDecoder().decode(data) : "");

function withStateCodec(encode: (text: string) => unknown): TextOptions {
  return { machine: { ...TEXT_MACHINE, stateCodec: { encode: encode as never, decode } } };
}

/** Overwrites everything that can be reached from `value`, except the constant `None`. */
function overwrite(value: unknown): void {
  if (value instanceof Uint8Array) return void value.fill(33);
  if (typeof value !== "object" || value === null || Reflect.get(value, "_tag") === "None") return;
  for (const [key, item] of Object.entries(value)) {
    overwrite(item);
    Reflect.set(value, key, 77);
  }
  if (Array.isArray(value)) value.push(77);
}

Deno.test("startHost: a stateCodec that returns no Uint8Array is refused at the start", async () => {
  const mistakes: Record<string, (text: string) => unknown> = {
    text: (text) => JSON.stringify(text),
    nothing: () => {},
    promise: (text) => Promise.resolve(utf8(text)),
    ArrayBuffer: (text) => utf8(text).buffer,
    array: (text) => [...utf8(text)],
    Uint32Array: (text) => Uint32Array.from(utf8(text)),
  };
  for (const [name, encode] of Object.entries(mistakes)) {
    const start = () => soleLeader(withStateCodec(encode));
    await assertRejects(start, TypeError, "stateCodec.encode must return a Uint8Array", name);
  }
});

Deno.test("startHost: a later snapshot that is not bytes fails, the host keeps serving, and all data returns with a correct codec", async () => {
  const storage = memoryHostStorage();
  const warnings: string[] = [];
  const onWarning = (text: string) => warnings.push(text);
  const host = await soleLeader({ storage, onWarning, ...withStateCodec((text) => text === "" ? utf8(text) : text) });
  right(await host.propose("é"));
  assertEquals(failureOf(await host.takeSnapshot()), ["InvalidRequest", false]);
  assertMatch(warnings.join(), /cannot take a snapshot.*stateCodec.encode must return a Uint8Array/);
  right(await host.propose("a"));
  await host.close();

  const options = { storage, ...withStateCodec((text) => Buffer.from(text)) };
  const restarted = await soleLeader(options);
  right(await restarted.takeSnapshot());
  await restarted.close();
  assertEquals((await soleLeader(options)).state, "éa");
});

Deno.test("startHost: a command whose bytes the log would change is refused", async () => {
  const codecs = [
    { encode: (text: string) => new DataView(utf8(text).buffer), decode },
    { encode: (text: string) => Float64Array.of(text.charCodeAt(0) / 2), decode },
    { encode: (text: string) => [{ text }], decode },
    { encode: (text: string) => [text === "a" ? -5 : 5], decode },
    { encode: Buffer.from, decode: (data: Buffer) => E.right(`${data.readUInt8(0)}`) }, // the log has no Buffer
  ];
  for (const commandCodec of codecs) {
    const host = await soleLeader({ machine: { ...TEXT_MACHINE, commandCodec: commandCodec as never } });
    assertEquals(failureOf(await host.propose("a")), ["InvalidRequest", false]);
    await host.close();
  }
  const host = await soleLeader({ machine: { ...TEXT_MACHINE, commandCodec: codecs[1] as never } });
  assertStringIncludes(left(await host.propose("a")).message, "commandCodec.encode must return");
});

Deno.test("startHost: overwriting what the codecs return and get changes no replica", async () => {
  const codec = {
    encode(text: string) {
      const data = utf8(text);
      queueMicrotask(() => overwrite(data));
      return data;
    },
    decode(data: Uint8Array) {
      const text = decode(data);
      overwrite(data);
      return text;
    },
  };
  const machine = { ...TEXT_MACHINE, commandCodec: codec, stateCodec: codec };
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { machine });
  cluster.isolated.add(3);
  for (const command of "abc") {
    right(await cluster.until(cluster.host(1).propose(command)));
    if (command !== "c") right(await cluster.until(cluster.host(1).takeSnapshot()));
  }
  cluster.isolated.clear();
  await cluster.clock.advance(500);
  assertEquals([1, 2, 3].map((id) => cluster.host(id).state), ["abc", "abc", "abc"]);
});

Deno.test("startHost: commands of every length and width keep their bytes", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { forward: true });
  const commands = Array.from({ length: 120 }, (_, i) => ["a", "é", "€", "😀", "\ufffd"][i % 5].repeat(9 * i));
  await cluster.until(Promise.all(commands.map((command) => cluster.host(2).propose(command))));
  await cluster.clock.advance(10);
  for (const id of [1, 2, 3]) assertEquals(cluster.host(id).state, commands.join(""));
});

Deno.test("startHost: two hosts share no buffer, so a quiet one neither holds nor shows the other's commands", async () => {
  await using cluster = await HostCluster.ledBy1();
  right(await cluster.until(cluster.host(1).propose("a")));
  const buffers = [...cluster.running.values()].map(({ node: { log } }) => log.at(log.lastIndex).data.buffer);
  assertEquals(new Set(buffers).size, 3);
});

Deno.test("startHost: a state that is its own bytes is copied from the initial one", async () => {
  const initial = Buffer.of(0);
  const stateCodec = { encode: (data: Buffer) => data, decode: E.right };
  const apply = (data: Uint8Array) => [data.fill(5), 0];
  const host = await soleLeader({ machine: { initial, apply, stateCodec } as never });
  right(await host.propose("a"));
  assertEquals([[...host.state], [...initial]], [[5], [0]] as unknown);
});

Deno.test("startHost: overwriting the arguments and results of requests changes no node", async () => {
  await using cluster = await HostCluster.ledBy1();
  await cluster.start(4);
  const host = cluster.host(1);
  const leader = structuredClone(host.leader);
  const changes = { addLearners: [4] };
  const changed = host.changeMembers(changes);
  overwrite(changes);
  const results = [changed, host.waitForLeader(), host.transferLeadership(1), host.transferLeadership(9)];
  overwrite(await cluster.until(Promise.all(results)));
  assertEquals(host.leader, leader);
  right(await cluster.until(host.takeSnapshot()));
  await cluster.until(host.close());
  for (const { node } of [host, await cluster.start(1)]) {
    assertEquals([node.configuration.voters, node.configuration.learners], [[1, 2, 3], [4]]);
  }
});

Deno.test("startHost: overwriting the voters during the start changes no member", async () => {
  const voters = [1, 2, 3];
  const starting = startHost({ id: 1, voters, storage: memoryHostStorage(), send() {} });
  overwrite(voters);
  await using host = await starting;
  assertEquals(host.node.configuration.voters, [1, 2, 3]);
});

Deno.test("startHost: overwriting a received message changes no member", async () => {
  const host = await soleLeader();
  const configuration = { voters: [2], votersOutgoing: [], learners: [1], learnersNext: [], autoLeave: false };
  const snapshot = { index: 9, term: 5, configuration, data: '"a"' };
  host.receive({ type: "InstallSnapshot", from: 2, to: 1, term: 5, snapshot });
  const expected = structuredClone(configuration);
  overwrite(snapshot);
  await host.close();
  const { pendingSnapshot } = host.node;
  assertEquals(pendingSnapshot._tag === "Some" && pendingSnapshot.value.configuration, expected);
});
