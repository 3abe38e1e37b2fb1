import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { claimedPriority } from "../../core/priority.ts";
import { after, entry, follower, LAST, leader, outputs, peer, SNAPSHOT } from "./nodes.ts";

describe("Reported facts", () => {
  it("refuses invalid numbers", () => {
    const rows: readonly [Message, string][] = [
      [{ type: "PeerStatus", ...peer(1, { promiseMs: -1 }) }, "NotADuration"],
      [{ type: "PromiseInherited", ms: NaN }, "NotADuration"],
      [{ type: "PeerStatus", ...peer(1.5) }, "NotAWholeNumber"],
      [{ type: "EntriesLost", last: { index: 1.5, term: 1 } }, "NotAWholeNumber"],
      [{ type: "OwnStatus", ...follower().election.status, priority: 0.5 }, "NotAWholeNumber"],
      [{ type: "TermAnnounced", term: 0.5, ms: 1 }, "NotAWholeNumber"],
    ];
    for (const [fact, reason] of rows) assertEquals(outputs(follower(), fact), [reason], fact.type);
  });

  it("only an exact promise can be shorter, and a node in term 0 has made none", () => {
    const promised = (term: number, ms: number, exact?: boolean) =>
      after(follower({ term, election: { promisedMs: 50 } }), { type: "PromiseInherited", ms, exact }).election
        .promisedMs;
    assertEquals([promised(2, 10), promised(2, 10, true), promised(2, 90), promised(0, 90)], [50, 10, 90, 50]);
  });

  it("equal facts give equal states, whatever their order and their omitted fields", () => {
    const { status } = follower().election;
    const reports = [3, 1].map((id): Message => ({ type: "PeerStatus", ...peer(id) }));
    const { election } = after(
      follower(),
      { type: "OwnStatus", ...status, waivesLease: false, connected: false },
      ...reports,
    );
    assertEquals([election.status, election.peers], [status, [peer(1), peer(3)]]);
  });

  it("only a higher term renews an announcement", () => {
    const node = after(follower(), { type: "TermAnnounced", term: 5, ms: 10 });
    const renewed = [4, 5, 6].map((term) => after(node, { type: "TermAnnounced", term, ms: 20 }).election.announced);
    assertEquals(renewed.map((announced) => O.toNullable(announced)?.remainingMs), [10, 10, 20]);
  });

  const election = { lost: O.some({ index: 9, term: 2 }) };
  const recovered = {
    type: "EntriesRecovered",
    previous: LAST,
    entries: [entry(2, 1), entry(3, 2)],
    commit: 1,
  } as const;

  it("takes recovered entries only while it waits for them", () => {
    const nodes = [
      follower({ election }),
      follower(),
      leader({ election }),
      follower({ election, pendingSnapshot: O.some(SNAPSHOT) }),
    ];
    assertEquals(nodes.map((node) => after(node, recovered).log.lastIndex), [3, 1, 1, 1]);
  });

  it("refuses recovered entries that no log could hold", () => {
    const logs = [[entry(2, 1), entry(4, 1)], [entry(2, 2), entry(3, 1)], [entry(2, 0)], [entry(2, 3)]];
    for (const changes of [...logs.map((entries) => ({ entries })), { commit: 1.5 }]) {
      assertEquals(outputs(follower({ election }), { ...recovered, ...changes }), ["EntriesOutOfOrder"]);
    }
  });

  it("probation lasts for a minute after a stall, and needs its option", () => {
    const stalled = (stallProbation: boolean): Node =>
      after(follower({ options: { stallProbation }, status: { stalled: true } }), {
        type: "TimeElapsed",
        ms: 0,
        suspendedMs: 0,
      }, { type: "OwnStatus", ...follower().election.status, priority: 7 });
    const priority = (node: Node, ms: number) =>
      claimedPriority(after(node, { type: "TimeElapsed", ms, suspendedMs: 0 }));
    assertEquals([priority(stalled(true), 59_999), priority(stalled(true), 60_000), priority(stalled(false), 0)], [
      0,
      7,
      7,
    ]);
  });
});
