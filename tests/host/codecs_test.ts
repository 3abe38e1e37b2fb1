import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { PathReporter } from "io-ts/lib/PathReporter.js";
import { bootstrap, DEFAULT_OPTIONS, type PeerMessage } from "../../core/mod.ts";
import { peerMessageFor, Persist } from "../../effects/host/mod.ts";
import { Effect, Message, Node } from "../../effects/logs/public.ts";
import { describeErrors } from "../../effects/json/errors.ts";
import { isPeerType, MESSAGE_TYPES } from "../../effects/wire/message_table.ts";
import { EFFECTS, MESSAGES } from "../wire/samples.ts";
import { right } from "../support/either.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const PEER_MESSAGES: readonly PeerMessage[] = MESSAGE_TYPES.names.filter(isPeerType).map((type) => MESSAGES[type]);

// deno-lint-ignore no-explicit-any
const sent = (json: unknown): any => JSON.parse(JSON.stringify(json));

function whyRefused<A>(codec: t.Type<A, unknown>, json: unknown): string {
  const decoded = codec.decode(json);
  assert(E.isLeft(decoded), `${JSON.stringify(json)} was accepted`);
  return describeErrors(decoded.left);
}

/** Every copy of `json` that lacks one field at any depth, except the fields that may be omitted. */
function withoutOneField(json: unknown): unknown[] {
  if (typeof json !== "object" || json === null) return [];
  if (Array.isArray(json)) return json.flatMap((item, i) => withoutOneField(item).map((less) => json.with(i, less)));
  return Object.entries(json).flatMap(([name, value]) => {
    const { [name]: _, ...others } = json as Record<string, unknown>;
    // `{}` is how JSON.stringify writes empty bytes.
    const mayBeOmitted = ["size", "waivesLease", "leaseEndsOnDisconnect", "base64"].includes(name);
    return [...mayBeOmitted ? [] : [others], ...withoutOneField(value).map((less) => ({ ...others, [name]: less }))];
  });
}

describe("peerMessageFor()", () => {
  for (const message of PEER_MESSAGES) {
    const codec = peerMessageFor(message.to);

    it(`carries ${message.type} as the JSON that Message writes, and only whole`, () => {
      const json = sent(codec.encode(message));
      assertEquals(json, sent(Message.encode(message)));
      assertEquals(right(codec.decode(json)), right(Message.decode(json)));
      assertEquals([codec.is(message), peerMessageFor(message.to + 1).is(message)], [true, false]);
      for (const less of withoutOneField(json)) whyRefused(codec, less);
    });

    it(`accepts ${message.type} with term 0 only if it is forwarded`, () => {
      const json = { ...sent(codec.encode(message)), term: 0 };
      assertEquals(E.isRight(codec.decode(json)), message.type.startsWith("Forwarded"));
    });
  }

  const codec = peerMessageFor(1);
  const vote = { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true };

  it("says what is wrong", () => {
    const append = { ...vote, type: "Append", prev: { index: 0, term: 0 }, commit: 0 };
    const entry = { index: 1, term: 1, type: "normal" };
    const refused: [unknown, string][] = [
      [{ ...vote, to: 3 }, '"to" must be 1, got 3'],
      [{ ...vote, from: 0 }, '"from" must be a positive integer'],
      [{ ...vote, term: Number.MAX_SAFE_INTEGER }, "the term of RequestVoteResponse must be from 1"],
      [{ ...vote, term: "1" }, '"term" is invalid'],
      [{ ...vote, type: "AppendResponse", index: 4 }, '"hint" is invalid: it is missing'],
      [{ type: "Campaign" }, "Campaign is a host message"],
      [{ ...vote, type: "Campaign" }, "Campaign is a host message"],
      [{ ...append, entries: ["a command"] }, "an entry must be an object"],
      [{ ...append, entries: [{ ...entry, data: { length: 2 ** 32 } }] }, '"entries.0.data" is invalid'],
      [{ ...append, entries: [{ ...entry, data: "", term: 9 }] }, "must not fall, or exceed 1"],
      [{ ...append, prev: { index: 0, term: 1 }, entries: [{ ...entry, data: "", term: 0 }] }, "must not fall"],
      [null, "unknown message type"],
    ];
    for (const [json, why] of refused) assertStringIncludes(whyRefused(codec, json), why);
  });

  it("drops the fields of a newer version or an envelope", () => {
    assertEquals<unknown>(right(codec.decode({ ...vote, cluster: "a" })), vote);
  });

  it("never throws", LANDING, () => {
    const field = fc.constantFrom("from", "term", "prev", "entries", "snapshot", "hint", "context", "type");
    fc.assert(
      fc.property(fc.constantFrom(...PEER_MESSAGES), field, fc.jsonValue(), (message, name, value) => {
        const decoded = peerMessageFor(message.to).decode({ ...sent(Message.encode(message)), [name]: value });
        return E.isLeft(decoded) || peerMessageFor(message.to).is(decoded.right);
      }),
      { seed: 1, numRuns: 1_000 },
    );
  });
});

describe("Persist", () => {
  it("writes the JSON that Effect writes, and refuses it without any one field", () => {
    const json = sent(Persist.encode(EFFECTS.Persist));
    assertEquals(json, sent(Effect.encode(EFFECTS.Persist)));
    assert(json.snapshot !== null && json.entries.length > 0, "the sample must have a snapshot and entries");
    assertEquals(right(Persist.decode(json)), right(Effect.decode(json)));
    for (const less of withoutOneField(json)) whyRefused(Persist, less);
    whyRefused(Persist, sent(Effect.encode(EFFECTS.Apply)));
  });
});

describe("io-ts's PathReporter", () => {
  it("leaves out the path within the caller's own codec", () => {
    const reportOn = (json: unknown) => PathReporter.report(t.array(peerMessageFor(1)).decode([json]));
    assertEquals(reportOn({ type: "Vote" }), ["unknown message type"]);
    assertEquals(reportOn({ type: "Heartbeat" }), ['"from" is invalid: it is missing, but a Heartbeat requires it']);
  });

  it("names each invalid field of a public codec, and only once", () => {
    const node = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]));
    const samples: readonly (readonly [t.Mixed, unknown])[] = [
      ...PEER_MESSAGES.map((message) => [peerMessageFor(message.to), Message.encode(message)] as const),
      ...Object.values(MESSAGES).map((message) => [Message, Message.encode(message)] as const),
      ...Object.values(EFFECTS).map((effect) => [Effect, Effect.encode(effect)] as const),
      [Persist, Persist.encode(EFFECTS.Persist)],
      [Node, Node.encode(node)],
    ];
    for (const [codec, json] of samples) {
      for (const field of Object.keys(sent(json)).filter((field) => field !== "type" && field !== "role")) {
        for (const value of [undefined, -1]) {
          const decoded = codec.decode({ ...sent(json), [field]: value });
          if (E.isRight(decoded)) continue;
          for (const line of PathReporter.report(decoded)) {
            assert(line.startsWith(`"${field}" is invalid`) || line.includes(`/${field}: `), `${field}: ${line}`);
            assert(line.split("is invalid").length <= 2, line);
          }
        }
      }
    }
  });
});
