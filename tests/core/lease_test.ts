import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { ofVoters } from "../../core/configuration.ts";
import { ageLease, forgetWaivedRounds, grantLease, leaseMs } from "../../core/lease.ts";
import { NO_LEASE } from "../../core/roles.ts";
import { leader, peer } from "./nodes.ts";

describe("A leader's lease", () => {
  const grant = (from: number, ageMs: number, promiseMs = 900) => ({ from, ageMs, promiseMs });
  const round = (position: number, ageMs: number) => ({ position, ageMs });

  it("counts a grant only for its sender", () => {
    const lease = (...grants: ReturnType<typeof grant>[]) =>
      leaseMs(leader({ configuration: ofVoters(1, 2, 3, 4, 5) }, { lease: { ...NO_LEASE, grants } }));
    assertEquals([lease(grant(1, 0)), lease(grant(1, 0), grant(3, 10))], [0, 800]);
  });

  it("a sole voter keeps its lease after a transfer", () => {
    assertEquals(
      leaseMs(leader({ configuration: ofVoters(2) }, { lease: { ...NO_LEASE, isRevoked: true } })),
      Infinity,
    );
  });

  it("forgets what is as old as a promise, and restarts the round that has not been sent", () => {
    const lease = { isRevoked: false, rounds: [round(1, 5)], grants: [grant(1, 889), grant(3, 890)] };
    assertEquals(ageLease(leader({}, { lease }), 10), {
      isRevoked: false,
      rounds: [round(1, 0)],
      grants: [grant(1, 899)],
    });
    assertEquals(ageLease(leader({ options: { promiseMs: 0 } }), 10), NO_LEASE);
  });

  it("remembers 64 rounds, or none while it waives its lease", () => {
    const lease = { ...NO_LEASE, rounds: Array.from({ length: 64 }, (_, i) => round(i + 1, 0)) };
    const { rounds } = ageLease(leader({}, { lease, reads: { confirmed: 64, pending: [], acks: [] } }), 1);
    assertEquals([rounds.length, rounds[0]], [64, round(2, 1)]);
    const status = { waivesLease: true };
    assertEquals(forgetWaivedRounds(leader({ status }, { lease })).own, leader({ status }).own);
  });

  it("replaces a grant only with a younger one from a follower whose promise is known", () => {
    const grants = [grant(1, 50), grant(3, 70)];
    const granted = (ageMs: number, peers = [peer(1, { promiseMs: 500 }), peer(3)], match = 1) => {
      const lease = { isRevoked: false, rounds: [round(1, ageMs)], grants };
      return grantLease(leader({ election: { peers } }, { lease }, { 1: { match } }), 1, 1).grants;
    };
    assertEquals(granted(49), [grant(3, 70), grant(1, 49, 500)]);
    assertEquals([granted(50), granted(49, []), granted(49, undefined, 0)], [grants, grants, grants]);
  });
});
