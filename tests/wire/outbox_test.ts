// Encoding of effects.
import { assert, assertEquals, assertMatch } from "@std/assert";
import fc from "fast-check";
import { type Effect, type Outbox, type RejectReason, type RoleName, step } from "../../core/mod.ts";
import { decode, EFFECT, encode, writeEffect, writeMessage } from "../../effects/wire/mod.ts";
import { plausibleMessages } from "../core/properties/messages.ts";
import { nodesOfEachRole } from "../core/properties/pool.ts";
import { PROFILES, schedules } from "../core/properties/schedule.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { right } from "../support/either.ts";
import { assertRefused, assertRoundTrip, type Codec } from "./round_trip.ts";
import { EFFECTS, FAULT_REASONS, MESSAGES, REFUSED_REASONS, ROLE_CHANGE_REASONS } from "./samples.ts";
import { readOutbox, writeOutbox } from "./outbox_codec.ts";
import { times } from "../support/times.ts";
import { landingTest } from "../support/tiers.ts";

const outboxes: Codec<Outbox> = { write: writeOutbox, read: readOutbox };
const effects: Codec<Effect> = { write: writeEffect, read: EFFECT.read };

Deno.test("An effect round-trips:", async (t) => {
  for (const effect of Object.values(EFFECTS)) await t.step(effect.type, () => assertRoundTrip(effects, effect));

  await t.step("with every reason", () => {
    for (const reason of Object.values(ROLE_CHANGE_REASONS)) {
      assertRoundTrip(effects, { ...EFFECTS.RoleChanged, reason });
    }
    for (const reason of Object.values(REFUSED_REASONS)) assertRoundTrip(effects, { type: "Refused", reason });
    for (const reason of Object.values(FAULT_REASONS)) assertRoundTrip(effects, { type: "Fault", reason });
    for (const reason of REJECT_REASONS) assertRoundTrip(effects, { ...EFFECTS.Rejected, reason });
    for (const from of ROLES) for (const to of ROLES) assertRoundTrip(effects, { ...EFFECTS.RoleChanged, from, to });
  });

  await t.step("and each type has a code of its own", () => {
    const list = Object.values(EFFECTS);
    assertEquals(new Set(list.map((effect) => encode(effect, writeEffect)[0])).size, list.length);
  });
});

landingTest("An outbox round-trips", async (t) => {
  await t.step("from arbitrary nodes", () => {
    const pool = fc.constantFrom(...nodesOfEachRole(60));
    fc.assert(
      fc.property(pool, fc.array(plausibleMessages(), { maxLength: 5 }), (first, messages) => {
        let node = first;
        for (const message of messages) {
          const [after, outbox] = step(node, message);
          assertRoundTrip(outboxes, outbox);
          node = after;
        }
      }),
      { seed: 1, numRuns: times(1000) },
    );
  });

  await t.step("from every step of a cluster", () => {
    const seen = new Set<string>();
    const check = {
      name: "round trip",
      stepped({ outbox }: { outbox: Outbox }) {
        assertRoundTrip(outboxes, outbox);
        for (const { type } of outbox) seen.add(type);
      },
    };
    // Use every schedule profile, since snapshots are rare in most.
    for (const profile of PROFILES) {
      for (
        const [setup, actions] of fc.sample(fc.tuple(setups, schedules(profile, 80)), { seed: 1, numRuns: times(4, 2) })
      ) {
        const world = new World(setup, [check]);
        for (const action of actions) world.act(action);
      }
    }
    // These effects rarely or never occur in the schedules.
    const rare = ["RestoreSnapshot", "SnapshotWanted", "Refused", "Fault"];
    for (const type of Object.keys(EFFECTS)) {
      assert(seen.has(type) || rare.includes(type), `No ${type} was among them.`);
    }
  });

  await t.step("with all effects in it", () => assertRoundTrip(outboxes, Object.values(EFFECTS)));
});

Deno.test("An effect is refused", async (t) => {
  await t.step("with an unknown code", () => {
    assertMatch(assertRefused(Uint8Array.of(12), EFFECT.read), /unknown effect 12/);
    assertMatch(assertRefused(Uint8Array.of(8, 0, 99), EFFECT.read), /unknown rejection reason 99/);
    assertMatch(assertRefused(Uint8Array.of(10, 99), EFFECT.read), /unknown refusal reason 99/);
    assertMatch(assertRefused(Uint8Array.of(11, 99), EFFECT.read), /unknown fault reason 99/);
  });

  await t.step("if Persist.then holds a host message other than Persisted", () => {
    for (const message of Object.values(MESSAGES)) {
      const bytes = Uint8Array.of(0, 0, 0, 0, 0, 1, ...encode(message, writeMessage));
      if (message.type === "Persisted" || "from" in message) {
        const read = Uint8Array.of(1, ...bytes);
        assertEquals(encode(decodeOutbox(read), writeOutbox).length, read.length);
      } else {
        assertMatch(assertRefused(bytes, EFFECT.read), /cannot follow a Persist/);
      }
    }
  });

  await t.step("if it sends a host message", () => {
    const bytes = Uint8Array.of(1, ...encode(MESSAGES.Tick, writeMessage));
    assertMatch(assertRefused(bytes, EFFECT.read), /unknown peer message type/);
  });
});

const ROLES: readonly RoleName[] = ["follower", "preCandidate", "candidate", "leader"];

const REJECT_REASONS: readonly RejectReason[] = Object.keys(
  {
    NoLeader: 0,
    ForwardingDisabled: 0,
    NotAMember: 0,
    TransferInProgress: 0,
    UncommittedSizeExceeded: 0,
    ConfChangePending: 0,
    ConfChangeWhileJoint: 0,
    ConfChangeNotJoint: 0,
    SteppedDown: 0,
    AlreadyLeader: 0,
    AlreadyTransferring: 0,
    TransfereeIsLearner: 0,
    TransfereeUnknown: 0,
    TransferReplaced: 0,
    TransferTimedOut: 0,
  } satisfies Record<RejectReason, 0>,
) as readonly RejectReason[];

function decodeOutbox(bytes: Uint8Array): Outbox {
  return right(decode(bytes, readOutbox));
}
