import { assertEquals, assertInstanceOf } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { type Message, type Proposal, proposal, proposeConfChange } from "../../core/mod.ts";
import { hexadecimal } from "../../effects/wire/hash.ts";
import { hasPayload, PayloadStripper, withPlaceholders } from "../../effects/wire/payload.ts";
import { LeftOut, payloadHash } from "../../effects/wire/left_out.ts";
import { encode, Reader, readMessage, writeMessage } from "../../effects/wire/mod.ts";
import { canonical } from "../core/properties/canonical.ts";
import * as samples from "../wire/samples.ts";

const COMMAND = proposal(new TextEncoder().encode("SET password secret"));
const PROPOSALS: readonly Proposal[] = [COMMAND, proposeConfChange(samples.CHANGE), proposal(new Uint8Array(0))];

const MESSAGES: readonly Message[] = [
  { type: "Propose", ticket: 1, entries: PROPOSALS },
  { ...samples.MESSAGES.ForwardedPropose, entries: PROPOSALS },
  samples.MESSAGES.Append,
];

function throughRecording(message: Message, payloads: "full" | "hash" | "none"): Message {
  const bytes = encode(new PayloadStripper(payloads).message(message), writeMessage);
  const reader = new Reader(bytes);
  return withPlaceholders(readMessage(reader), payloads, reader);
}

function entriesOf(message: Message): readonly Proposal[] {
  return "entries" in message ? message.entries : [];
}

Deno.test("full payload mode preserves messages", () => {
  for (const message of Object.values(samples.MESSAGES)) {
    assertEquals(canonical(throughRecording(message, "full")), canonical(message));
  }
});

Deno.test("omitting payloads preserves all other fields", () => {
  for (const payloads of ["hash", "none"] as const) {
    for (const message of Object.values(samples.MESSAGES)) {
      if (entriesOf(message).some(hasPayload)) continue;
      assertEquals(canonical(throughRecording(message, payloads)), canonical(message));
    }
  }
});

Deno.test("an omitted payload keeps its length and size, and reads as zeros", () => {
  for (const payloads of ["hash", "none"] as const) {
    for (const message of MESSAGES) {
      const [before, after] = [entriesOf(message), entriesOf(throughRecording(message, payloads))];
      assertEquals(after.length, before.length);
      after.forEach((entry, i) => {
        assertEquals([entry.type, entry.size, entry.data.length], [
          before[i].type,
          before[i].size,
          before[i].data.length,
        ]);
        if (!hasPayload(before[i])) return assertEquals([...entry.data], [...before[i].data]);
        assertInstanceOf(entry.data, LeftOut);
        assertEquals(entry.data.filter((byte) => byte !== 0).length, 0);
      });
    }
  }
});

Deno.test("an omitted payload keeps its hash in hash mode", () => {
  const [kept] = entriesOf(throughRecording(MESSAGES[0], "hash"));
  assertEquals(hexadecimal(payloadHash(kept.data)), hexadecimal(payloadHash(COMMAND.data)));
  const [gone] = entriesOf(throughRecording(MESSAGES[0], "none"));
  assertInstanceOf(gone.data, LeftOut);
  assertEquals(gone.data.of, O.none);
});

Deno.test("many payloads in one message each have their own note", () => {
  const entries = Array.from({ length: 2_000 }, (_, i) => proposal(Uint8Array.of(i & 255, i >> 8, 1)));
  const after = entriesOf(throughRecording({ type: "Propose", ticket: 1, entries }, "hash"));
  after.forEach(({ data }, i) => assertEquals(payloadHash(data), payloadHash(entries[i].data)));
});

Deno.test("large placeholders share their memory", () => {
  const [a, b] = [new LeftOut(1 << 24, O.none), new LeftOut(1 << 20, O.none)];
  assertEquals([a.length, b.length], [1 << 24, 1 << 20]);
  assertEquals(b.buffer, a.buffer);
});

Deno.test("slices and copies of a placeholder are zeros", () => {
  const data = new LeftOut(10, O.none);
  for (const part of [data.subarray(2, 5), data.slice(2, 5), data.map((byte) => byte).subarray(7)]) {
    assertEquals([...part], [0, 0, 0]);
  }
});

Deno.test("a placeholder can be recorded again", () => {
  const once = throughRecording(MESSAGES[0], "hash");
  assertEquals(canonical(throughRecording(once, "hash")), canonical(once));
  const [a, b] = [once, throughRecording(once, "hash")].map((message) => payloadHash(entriesOf(message)[0].data));
  assertEquals(a, b);
});
