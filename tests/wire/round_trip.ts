// Assertions shared by the codec tests.
import { assert, assertEquals, assertInstanceOf } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { listInflights } from "../../core/inflights.ts";
import type { Node } from "../../core/mod.ts";
import type { Codec } from "../../effects/wire/codec.ts";
import { decode, encode, type Reader, WireError } from "../../effects/wire/mod.ts";
import { canonical } from "../core/properties/canonical.ts";
import { right } from "../support/either.ts";

export type { Codec };

/** Asserts that a value round-trips, that its encoding is canonical, and that every prefix is rejected. */
export function assertRoundTrip<A>({ write, read }: Codec<A>, value: NoInfer<A>): void {
  const bytes = encode(value, write);
  const again = right(decode(bytes, read));
  assertEquals(observable(again), observable(value));
  assertEquals(encode(again, write), bytes);
  for (const length of cuts(bytes.length)) assertRefused(bytes.subarray(0, length), read);
  assertRefused(Uint8Array.of(...bytes, 0), read);
}

/** Asserts that decoding fails, and returns the error message. */
export function assertRefused<A>(bytes: Uint8Array, read: (reader: Reader) => A): string {
  const result = decode(bytes, read);
  assert(E.isLeft(result), `${bytes} was read as ${canonical(E.isRight(result) && result.right)}`);
  assertInstanceOf(result.left, WireError);
  return result.left.message;
}

/** Serializes a value for comparison, ignoring the internal layout of logs and queues. */
export function observable(value: unknown): string {
  return canonical(isLeader(value) ? withListedInflights(value) : value);
}

function isLeader(value: unknown): value is Extract<Node, { role: "leader" }> {
  return typeof value === "object" && value !== null && "role" in value && value.role === "leader";
}

function withListedInflights(leader: Extract<Node, { role: "leader" }>): unknown {
  const progress = leader.own.progress.map((peer) =>
    peer.state !== "replicate" ? peer : {
      ...peer,
      inflights: {
        count: peer.inflights.count,
        bytes: peer.inflights.bytes,
        list: listInflights(peer.inflights),
      },
    }
  );
  return { ...leader, own: { ...leader.own, progress } };
}

// Truncation points: all of them for a short value, and a sample for a long one.
function cuts(length: number): readonly number[] {
  const all = Array.from({ length }, (_, i) => i);
  return all.filter((i) => i < 40 || i >= length - 40 || i % 17 === 0);
}
