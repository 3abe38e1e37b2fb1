/** Any change to a state or outbox changes its hash. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { configuration } from "../../core/configuration.ts";
import { type Effect, type Entry, Log, type Node, type Outbox } from "../../core/mod.ts";
import { Hasher, hexadecimal } from "../../effects/wire/hash.ts";
import { LogHash } from "../../effects/recording/log_hash.ts";
import { OutboxHash } from "../../effects/recording/outbox_hash.ts";
import type { Payloads } from "../../effects/wire/payload.ts";
import { StateDigest } from "../../effects/recording/state_digest.ts";
import { stateHash } from "../../effects/recording/state_hash.ts";
import { canonical } from "../core/properties/canonical.ts";
import { nodesOfEachRole } from "../core/properties/pool.ts";
import * as samples from "../wire/samples.ts";
import { type Changed, everyChange } from "./mutations.ts";

const NODES: readonly Node[] = [...Object.values(samples.NODES), ...nodesOfEachRole(5)];

const EFFECTS: readonly Effect[] = [
  ...Object.values(samples.EFFECTS),
  ...Object.values(samples.MESSAGES).flatMap((message): Effect[] =>
    "from" in message ? [{ type: "Send", message }] : []
  ),
  ...Object.values(samples.ROLE_CHANGE_REASONS).map((reason): Effect => ({ ...samples.EFFECTS.RoleChanged, reason })),
  ...Object.values(samples.REFUSED_REASONS).map((reason): Effect => ({ type: "Refused", reason })),
  ...Object.values(samples.FAULT_REASONS).map((reason): Effect => ({ type: "Fault", reason })),
];

Deno.test("any change to a state changes its hash", () => {
  for (const node of NODES) {
    const hash = hexadecimal(stateHash(node));
    let count = 0;
    for (const { path, value } of changesOf(node)) {
      assert(hexadecimal(stateHash(value)) !== hash, `${node.role}${path}`);
      count++;
    }
    assert(count > 25, `${count} changes of a ${node.role}`);
  }
});

Deno.test("states in different roles have different hashes", () => {
  const { follower } = samples.NODES;
  const alike: readonly Node[] = [
    follower,
    { ...follower, role: "candidate", own: [] },
    { ...follower, role: "preCandidate", own: [] },
  ];
  assertEquals(new Set(alike.map((node) => hexadecimal(stateHash(node)))).size, 3);
  assertEquals(new Set(alike.map(digestOf)).size, 3);
});

Deno.test("the per-step digest covers everything except the inside of lists", () => {
  for (const node of NODES) {
    const digest = digestOf(node);
    for (const { path, value } of changesOf(node)) {
      if (isInsideOfAList(path)) continue;
      assert(digestOf(value) !== digest, `${node.role}${path}`);
    }
  }
});

Deno.test("the per-step digest depends only on the state", () => {
  const log = new LogHash("full");
  const digest = new StateDigest(log);
  for (const node of [...NODES, ...NODES.toReversed()]) {
    log.reset(node.log);
    const hasher = new Hasher();
    digest.state(hasher, node);
    assertEquals(hexadecimal(hasher.hash()), digestOf(deepCopy(node)), node.role);
  }
});

Deno.test("any change to an outbox changes its hash", () => {
  let count = 0;
  for (const effect of EFFECTS) {
    const outbox: Outbox = [effect];
    const hash = hashOf(outbox);
    for (const { path, value } of everyChange(outbox)) {
      assert(hashOf(value) !== hash, `${effect.type}${path}`);
      count++;
    }
  }
  assert(count > 300, `${count} changes`);
});

Deno.test("different outboxes have different hashes", () => {
  const outboxes: Outbox[] = [[], ...EFFECTS.map((effect) => [effect]), ...EFFECTS.map((effect) => [effect, effect])];
  const different = new Set(outboxes.map(canonical)).size;
  assertEquals(new Set(outboxes.map((outbox) => hashOf(outbox))).size, different);
});

Deno.test("an entry's type affects its hash", () => {
  const [entry] = samples.ENTRIES;
  const types = ["normal", "confChange", "confChangeV2", "empty"] as const;
  const hashes = types.map((type) => hashOf([{ type: "Apply", entries: [{ ...entry, type }] }]));
  assertEquals(new Set(hashes).size, types.length);
});

Deno.test("the order of effects affects the hash", () => {
  const { Persist, Send } = samples.EFFECTS;
  assertNotEquals(hashOf([Persist, Send]), hashOf([Send, Persist]));
});

Deno.test("cached entry hashes do not affect an outbox's hash", () => {
  const { leader } = samples.NODES;
  const known = new LogHash("full");
  known.reset(leader.log);
  known.advance();
  const entries = leader.log.slice(leader.log.first, leader.log.last.index);
  const outbox: Outbox = [{ ...samples.EFFECTS.Persist, entries }, { type: "Apply", entries }];
  const hasher = new Hasher();
  new OutboxHash(known, "full").outbox(hasher, outbox);
  assertEquals(hexadecimal(hasher.hash()), hashOf(outbox));
});

Deno.test("without payloads, only their length affects the hash", () => {
  const [entry] = samples.ENTRIES;
  const other: Entry = { ...entry, data: Uint8Array.of(9, 9, 9, 9, 9) };
  const longer: Entry = { ...entry, data: new Uint8Array(6) };
  const proposals = (list: readonly Entry[]): Outbox => [{
    type: "Send",
    message: {
      ...samples.MESSAGES.ForwardedPropose,
      entries: list.map(({ type, data, size }) => ({ type, data, size })),
    },
  }];
  for (const outboxOf of [(list: readonly Entry[]): Outbox => [{ type: "Apply", entries: list }], proposals]) {
    assertEquals(hashOf(outboxOf([entry]), "none"), hashOf(outboxOf([other]), "none"));
    assertNotEquals(hashOf(outboxOf([entry]), "none"), hashOf(outboxOf([longer]), "none"));
    assertNotEquals(hashOf(outboxOf([entry]), "full"), hashOf(outboxOf([other]), "full"));
  }
  const node = (data: Entry): Node => ({ ...samples.NODES.follower, log: Log.of({ index: 1000, term: 69 }, [data]) });
  assertEquals(stateHash(node(entry), "none"), stateHash(node(other), "none"));
  assertNotEquals(hexadecimal(stateHash(node(entry), "none")), hexadecimal(stateHash(node(longer), "none")));
});

Deno.test("configuration changes are hashed in full even without payloads", () => {
  const change = samples.ENTRIES[1];
  const other: Entry = { ...change, data: change.data.with(0, change.data[0] ^ 1) };
  const outboxOf = (entry: Entry): Outbox => [{ type: "Apply", entries: [entry] }];
  assertNotEquals(hashOf(outboxOf(change), "none"), hashOf(outboxOf(other), "none"));
});

/** The mutations that yield a well-formed state. */
function* changesOf(node: Node): Generator<Changed<Node>> {
  for (const changed of everyChange(node)) {
    const { path, value } = changed;
    // Skip derived fields.
    if (/^\.configuration\.(members|incoming|outgoing)/.test(path)) continue;
    if (/inflights/.test(path)) continue;
    if (path.startsWith(".options.")) {
      yield changed;
    } else if (path.startsWith(".configuration.")) {
      yield { path, value: { ...value, configuration: configuration(value.configuration) } };
    } else {
      yield changed;
    }
  }
}

// The digest covers only the ends of lists, and the changes to the log.
function isInsideOfAList(path: string): boolean {
  return /^\.log(\[|\.first|$)/.test(path) || /^\.(heldReads|own\.reads\.pending)\[\d+\]/.test(path);
}

function digestOf(node: Node): string {
  const log = new LogHash("full");
  log.reset(node.log);
  const hasher = new Hasher();
  new StateDigest(log).state(hasher, node);
  return hexadecimal(hasher.hash());
}

function hashOf(outbox: Outbox, payloads: Payloads = "full"): string {
  const hasher = new Hasher();
  new OutboxHash(new LogHash(payloads), payloads).outbox(hasher, outbox);
  return hexadecimal(hasher.hash());
}

/** A deep copy of a state. */
function deepCopy(node: Node): Node {
  const log = Log.of(node.log.snapshot, node.log.slice(node.log.first, node.log.last.index));
  return { ...structuredClone({ ...node, log: null }), log } as Node;
}
