// Messages in parts: the two reducers, and their format. core/host/parts/protocol.ts has the rules that these tests cite.
import { assert, assertEquals, assertLessOrEqual, assertRejects, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { MAX_TRANSFER_LENGTH, type Part, type PartMessage } from "../../core/host/parts/protocol.ts";
import { isValidPart, type PartReceiver, stepPartReceiver } from "../../core/host/parts/receiver.ts";
import { newPartSender, type PartSenderInput, stepPartSender } from "../../core/host/parts/sender.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { COUNTER, HostCluster } from "./host_cluster.ts";
import { alone } from "./sole_host.ts";

const LARGE = Number.MAX_SAFE_INTEGER - 100;
const CHARACTERS = ["x", '"', "\\", "\n", "\0", "é", "€", "\u{1F600}", "\ud800", "\udfff"];
const PART: Part = {
  type: "Part",
  from: 2,
  to: 1,
  sender: "s",
  number: 1,
  length: 1_000,
  acknowledged: 0,
  offset: 0,
  text: "x".repeat(200),
};

/** Sends random strings through a network that loses, copies and reorders. Returns them, and those that were delivered. */
function transfer(seed: number, receiverRestarts: boolean) {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const maxMessageBytes = 1_024 + below(2) * below(3_000);
  const header = { from: LARGE, to: LARGE + 1, sender: "s".repeat(24), number: LARGE };
  let sender = newPartSender({ header, maxMessageBytes, electionTick: 10 }, 1);
  let receiver: PartReceiver = [];
  const network: PartMessage[] = [];
  const [sent, delivered]: string[][] = [[], []];
  const give = (input: PartSenderInput) => {
    const [after, outbox] = stepPartSender(sender, input);
    sender = after;
    for (const effect of outbox) {
      assertLessOrEqual(
        Buffer.byteLength(effect.type === "Whole" ? effect.json : JSON.stringify(effect)),
        maxMessageBytes,
      );
      if (effect.type === "Whole") delivered.push(JSON.parse(effect.json));
      else network.push(effect);
    }
  };
  const arrive = (message: PartMessage) => {
    if (message.type === "PartResponse") return give(message);
    assert(isValidPart(message) && message.text.isWellFormed(), JSON.stringify(message));
    const [after, outbox] = stepPartReceiver(receiverRestarts && below(30) === 0 ? [] : receiver, message);
    receiver = after;
    for (const effect of outbox) {
      if (effect.type === "Deliver") delivered.push(...JSON.parse(effect.json));
      else network.push(effect);
    }
  };
  while (sent.length < 6 || sender.transfer !== null) {
    if (sent.length < 6 && below(20) === 0) {
      const characters = CHARACTERS.filter(() => below(2) === 0);
      sent.push(
        sent.length +
          Array.from({ length: below(2) * below(3_000) }, () => characters[below(characters.length)]).join(""),
      );
      give({ type: "Message", json: JSON.stringify(sent.at(-1)) });
    } else if (network.length === 0 || below(20) === 0) {
      give({ type: "Tick", receivers: 1 });
    } else {
      const [message] = network.splice(below(network.length), 1);
      if (below(10) === 0) network.push(message);
      if (below(10) > 0) arrive(message);
    }
  }
  return { sent, delivered };
}

Deno.test("parts, PART-1 and PART-2: any text arrives once, in order and within the limit", () => {
  for (let seed = 1; seed <= times(3_000, 20); seed++) {
    const { delivered, sent } = transfer(seed, false);
    assertEquals(delivered, sent, `seed ${seed}`);
  }
});

Deno.test("parts: a receiver that restarts delivers only what was sent", () => {
  for (let seed = 1; seed <= times(1_000, 10); seed++) {
    const { delivered, sent } = transfer(seed, true);
    assertEquals(delivered.filter((text) => !sent.includes(text)), [], `seed ${seed}`);
  }
});

Deno.test("parts, PART-3: a transfer begins with two full parts, unless many peers may share the link", () => {
  const fullParts = (maxMessageBytes: number, receivers: number) => {
    const header = { from: 1, to: 2, sender: "s", number: 0 };
    const sender = newPartSender({ header, maxMessageBytes, electionTick: 10 }, receivers);
    return stepPartSender(sender, { type: "Message", json: JSON.stringify("x".repeat(200_000)) })[1].length - 1;
  };
  assertEquals([fullParts(100_000, 2), fullParts(16_384, 4), fullParts(100_000, 3)], [2, 2, 1]);
});

Deno.test("parts, PART-5: a receiver that has lost parts says so, which ends the transfer", () => {
  const header = { from: 2, to: 1, sender: "s", number: 0 };
  const json = JSON.stringify("x".repeat(9_000));
  let [sender, parts] = stepPartSender(newPartSender({ header, maxMessageBytes: 1_024, electionTick: 10 }, 1), {
    type: "Message",
    json,
  });
  for (const isRunning of [true, false]) {
    const [, [response]] = stepPartReceiver([], parts.at(-1) as Part);
    [sender, parts] = stepPartSender(sender, response as PartSenderInput);
    assertEquals(sender.transfer !== null, isRunning);
  }
});

Deno.test("parts, PART-6: a receiver bounds its peers, gaps and text, and forgets what never completes", () => {
  const after = (count: number, change: (i: number) => Partial<Part>) =>
    Array.from({ length: count }, (_, i) => ({ ...PART, length: MAX_TRANSFER_LENGTH, ...change(i) }))
      .reduce<PartReceiver>((state, part) => stepPartReceiver(state, part)[0], []);
  assertEquals(after(300, (i) => ({ from: i })).length, 256);
  assertEquals(after(300, (i) => ({ sender: `${i}` })).length, 1);
  assertEquals(after(300, (i) => ({ offset: 400 * i }))[0].runs.length, 128);
  const text = "x".repeat(2 ** 26);
  let state = after(20, (i) => ({ from: i, text }));
  assertEquals(state.length, 7);
  for (let i = 0; i <= 100; i++) [state] = stepPartReceiver(state, { type: "Tick", electionTick: 10 });
  assertEquals(state, []);
});

Deno.test("parts: a host without the option receives them, in the format of 0.14.0", async () => {
  const { host, sent } = await alone();
  const text = '[{"type":"Heartbeat","from":2,"to":1,"term":7,"commit":0,"read":null}]'.padStart(210);
  const part = { type: "Part", from: 2, to: 1, sender: "s", number: 3, length: 210 };
  host.receive({ ...part, acknowledged: 0, offset: 200, text: text.slice(200) });
  host.receive({ ...part, acknowledged: 10, offset: 0, text: text.slice(0, 200) });
  const response = { type: "PartResponse", from: 1, to: 2, sender: "s", number: 3, end: 210 };
  assertEquals([sent.slice(0, 2), host.node.term], [[{ ...response, start: 200 }, { ...response, start: 0 }], 7]);
});

Deno.test("parts: an invalid part is refused, and invalid contents only cause a warning", async () => {
  const { host } = await alone({ onWarning() {} });
  const changes = [{ length: 2 ** 29 }, { offset: 900 }, { offset: -1 }, { text: "x" }, { text: 5 }, {
    sender: "s".repeat(65),
  }];
  for (const change of [...changes, ...Object.keys(PART).map((key) => ({ [key]: undefined }))]) {
    assertEquals(host.receive({ ...PART, ...change }), false, JSON.stringify(change));
  }
  assertEquals(host.receive(PART), true);
  const fromAnother = '[{"type":"Heartbeat","from":3,"to":1,"term":7,"commit":0,"read":null}]';
  for (const text of ["[", "{}", "[null]", JSON.stringify([PART]), fromAnother]) {
    const warnings: string[] = [];
    const { host } = await alone({ onWarning: (message) => warnings.push(message) });
    host.receive({ ...PART, text, length: text.length });
    assertStringIncludes(warnings[0], "dropped an invalid message");
    assertEquals(host.node.term, 0);
  }
});

Deno.test("parts: random parts and responses never stop a host", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2], { maxMessageBytes: 1_024, onWarning() {} });
  const below = (limit: number) => Math.floor(cluster.random.next() * limit);
  cluster.delaysOf = (message) => {
    if (!message.type.startsWith("Part")) return [1];
    const field = ["length", "acknowledged", "offset", "start", "end", "sender"][below(6)];
    cluster.host(message.to).receive({ ...message, [field]: [0, below(9_000), LARGE, "x", null][below(5)] });
    return [1];
  };
  cluster.host(1).propose("x".repeat(9_000));
  await cluster.clock.advance(times(60_000, 2_000));
  cluster.delaysOf = () => [1];
  assertEquals(right(await cluster.until(cluster.host(1).propose("a", { timeoutMs: 30_000 }))), 9_001);
});

Deno.test("parts: none is sent without the option or for a message that fits, and a limit under 1,024 is refused", async () => {
  for (const maxMessageBytes of [undefined, 200_300]) {
    await using cluster = await HostCluster.ledBy1([1, 2], { maxMessageBytes, machine: COUNTER });
    right(await cluster.until(cluster.host(1).propose("x".repeat(200_000))));
    assertEquals(cluster.sent.filter(({ type }) => type === "Part"), []);
  }
  await assertRejects(
    () => alone({ maxMessageBytes: 1_023 }),
    TypeError,
    "`maxMessageBytes` must be a number of at least 1024",
  );
});

Deno.test("parts: the parts of two starts of one node are never joined", () => {
  const first = { ...PART, length: 400 };
  const [receiver] = stepPartReceiver([], first);
  const [, outbox] = stepPartReceiver(receiver, { ...first, sender: "restarted", offset: 200 });
  assertEquals(outbox.map(({ type }) => type), ["PartResponse"]);
});

Deno.test("parts, PART-1: a command that doubles in size as JSON does not exceed the limit", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2], { maxMessageBytes: 10_000, machine: COUNTER, forward: true });
  for (const id of [1, 2]) right(await cluster.until(cluster.host(id).propose('"'.repeat(3_000))));
  for (const message of cluster.sent) assertLessOrEqual(JSON.stringify(message).length, 10_000);
});
