import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { NO_BYTES } from "../../../core/entry.ts";
import {
  type ChangeType,
  type ConfChange,
  decodeConfChange,
  type NodeId,
  proposal,
  proposeConfChange,
  type Transition,
  type UnreadableConfChange,
} from "../../../core/mod.ts";
import { times } from "../../support/times.ts";

describe("An encoded configuration change", () => {
  it("round-trips", () => {
    const change: fc.Arbitrary<ConfChange> = fc.record({
      transition: fc.constantFrom<Transition>("auto", "jointImplicit", "jointExplicit"),
      changes: fc.array(
        fc.record({
          type: fc.constantFrom<ChangeType>("addNode", "removeNode", "updateNode", "addLearnerNode"),
          id: fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat()),
        }, { noNullPrototype: true }),
        { maxLength: 5 },
      ),
      context: fc.uint8Array({ maxLength: 200 }),
    }, { noNullPrototype: true });
    fc.assert(
      fc.property(change, (change) => assertEquals(decodeConfChange(proposeConfChange(change)), E.right(change))),
      { seed: 1, numRuns: times(2000) },
    );
  });

  it("is empty for leaving joint consensus, so that it fits any size limit", () => {
    assertEquals(proposeConfChange(simple()).data.length, 0);
  });

  it("in the V1 format decodes to one simple change with its context", () => {
    // 1: id, which is not used; 2: type; 3: node; 4: context.
    const data = Uint8Array.of(0x08, 0x07, 0x10, 0x03, 0x18, 0x05, 0x22, 0x02, 0xaa, 0xbb);
    assertEquals(
      decodeConfChange(proposal(data, "confChange")),
      E.right<UnreadableConfChange, ConfChange>({
        transition: "auto",
        changes: [{ type: "addLearnerNode", id: 5 }],
        context: Uint8Array.of(0xaa, 0xbb),
      }),
    );
    assertEquals(
      decodeConfChange(proposal(NO_BYTES, "confChange")),
      E.right<UnreadableConfChange, ConfChange>(simple(["addNode", 0])),
    );
  });

  it("may contain unknown fields of any skippable wire type", () => {
    const unknown = [0x78, 0x01, 0x79, ...new Array<number>(8).fill(9), 0x7d, 9, 9, 9, 9, 0x7a, 0x01, 0x00];
    const known = [...proposeConfChange(simple(["addNode", 4])).data];
    for (const bytes of [[...unknown, ...known], [...known, ...unknown]]) {
      assertEquals(decodeConfChange(proposal(Uint8Array.from(bytes), "confChangeV2")), E.right(simple(["addNode", 4])));
    }
  });

  const unreadable: {
    readonly [K in UnreadableConfChange]: readonly (readonly [string, () => E.Either<string, unknown>])[];
  } = {
    CutShort: [
      ["a varint is truncated", () => v2(0x08, 0x80)],
      ["a key is truncated", () => v2(0x80)],
      ["a length exceeds the remaining bytes", () => v2(0x12, 0x05, 0x08)],
      ["a nested varint is truncated", () => v2(0x12, 0x02, 0x10, 0x80)],
      ["a fixed32 is truncated", () => v2(0x7d, 1, 2)],
      ["a fixed64 is truncated", () => v2(0x79, 1, 2)],
    ],
    UnknownWireType: [["the wire type is unsupported", () => v2(0x0b)]],
    UnknownValue: [
      ["the transition is unknown", () => v2(0x08, 0x03)],
      ["the change type is unknown", () => v2(0x12, 0x02, 0x08, 0x04)],
      [
        "the V1 change type is unknown",
        () => decodeConfChange(proposal(Uint8Array.of(0x10, 4), "confChange")),
      ],
    ],
    NotAConfChange: [
      ["the entry is a command", () => decodeConfChange(proposal(NO_BYTES, "normal"))],
      [
        "the entry replaces a rejected change",
        () => decodeConfChange(proposal(NO_BYTES, "empty")),
      ],
    ],
  };
  for (const [name, cases] of Object.entries(unreadable)) {
    for (const [what, attempt] of cases) {
      it(`fails with ${name} if ${what}`, () => assertEquals(attempt(), E.left(name)));
    }
  }

  it("never makes the decoder throw", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 20 }), fc.constantFrom("confChange", "confChangeV2"), (data, type) => {
        const read = decodeConfChange(proposal(data, type));
        if (E.isRight(read)) assertEquals(read.right.changes.filter(({ id }) => !Number.isInteger(id)), []);
      }),
      { seed: 1, numRuns: times(5000) },
    );
  });

  function v2(...bytes: readonly number[]): E.Either<UnreadableConfChange, ConfChange> {
    return decodeConfChange(proposal(Uint8Array.from(bytes), "confChangeV2"));
  }
});

/** A change with the "auto" transition. Without changes, it leaves a joint configuration. */
function simple(...changes: readonly (readonly [ChangeType, NodeId])[]): ConfChange {
  return { transition: "auto", changes: changes.map(([type, id]) => ({ type, id })), context: NO_BYTES };
}
