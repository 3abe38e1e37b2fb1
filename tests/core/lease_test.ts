import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import { NO_BYTES } from "../../core/entry.ts";
import { ageLease, forgetWaivedRounds, grantLease, isPromised, leaseMs } from "../../core/lease.ts";
import { Log, type Message, type Node, step } from "../../core/mod.ts";
import { NO_LEASE } from "../../core/roles.ts";
import { entry, follower, leader, peer } from "./nodes.ts";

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

describe("A short promise", () => {
  const fold = (node: Node, messages: readonly Message[]): Node =>
    messages.reduce((node, message) => step(node, message)[0], node);
  const elapsed = (ms: number): Message => ({ type: "TimeElapsed", ms, suspendedMs: 0 });
  const report = (id: number, connected?: boolean, promiseMs = 900): Message => ({
    type: "PeerStatus",
    ...peer(id, { connected, promiseMs }),
  });
  const header = { from: 1, to: 2, term: follower().term };
  const FULL: Message = { type: "Heartbeat", ...header, commit: 0, read: O.none };
  const SHORT: Message = { ...FULL, leaseEndsOnDisconnect: true };
  const binds = (...messages: Message[]): boolean => isPromised(fold(follower(), messages));

  it("ends with its time, or when its own leader's connection closes", () => {
    assertEquals([899, 900].map((ms) => binds(SHORT, elapsed(50), elapsed(ms))), [true, false]);
    assertEquals([report(1, false), report(3, false), report(1)].map((fact) => binds(SHORT, fact)), [
      false,
      true,
      true,
    ]);
    assertEquals(binds(SHORT, elapsed(0), SHORT, elapsed(900)), true);
    assertEquals(binds(SHORT, { ...SHORT, from: 3, term: header.term + 1 }, report(1, false)), true);
  });

  it("neither shortens nor extends a full promise", () => {
    const bindsAfter = (ms: number): boolean => binds(FULL, elapsed(0), SHORT, elapsed(ms), report(1, false));
    assertEquals([bindsAfter(899), bindsAfter(900)], [true, false]);
  });

  const ROUND: readonly Message[] = [elapsed(0), { type: "ReadIndex", ticket: 1, context: NO_BYTES }];
  const response = (position: number): Message => ({ type: "HeartbeatResponse", ...header, read: O.some(position) });
  const serving = leader({ log: Log.after().append([entry(1, 2)]), status: { leaseEndsOnDisconnect: true } });
  const leaseAfter = (...messages: Message[]): number =>
    leaseMs(fold(serving, [report(1, true), ...ROUND, ...messages]));

  it("counts after a close only for a round that was sent after the reopening", () => {
    const reopened = report(1, true);
    for (const closed of [report(1, false), report(1, true, 0)]) {
      assertEquals(leaseAfter(response(1), closed, reopened), 0);
      assertEquals(leaseAfter(closed, response(1)), 0);
      assertEquals(leaseAfter(closed, ...ROUND, reopened, elapsed(0), response(2)), 0);
      assertEquals(leaseAfter(closed, reopened, ...ROUND, response(2)), 810);
    }
  });

  it("remembers a reopening when another member reconnects too", () => {
    const first = [report(1, false), ...ROUND, report(1, true)];
    assertEquals(leaseAfter(...first, report(3, true), elapsed(0), response(2)), 0);
  });

  it("counts whatever happens to another member's connections", () => {
    assertEquals(leaseAfter(report(3, false), report(3, true), response(1), report(3, false)), 810);
  });
});
