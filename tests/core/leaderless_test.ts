// The rules for a long election timeout of 30 seconds. A tick is 100 ms.
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import { Log, type Message, type Node, step } from "../../core/mod.ts";
import { JOB_PRIORITY_BONUS } from "../../core/priority.ts";
import { after, candidate, entry, follower, leader, peer } from "./nodes.ts";

const options = { electionTick: 300, promiseMs: 29_900 };
const status = { connected: true, hasLongTimeout: true, leaseEndsOnDisconnect: true };

function leaderless(changes: Parameters<typeof follower>[0] = {}): Node {
  return follower({ options, status, term: 2, lead: O.none, log: Log.after().append([entry(1, 2)]), ...changes });
}

/** Ticks until the node asks for pre-votes. */
function nextRequests(node: Node, random = 0): { ticks: number; to: number[]; node: Node } {
  for (let ticks = 1; ticks <= 300; ticks++) {
    const [next, outbox] = step(node, { type: "Tick", random });
    const to = outbox.flatMap((effect) => effect.type === "Send" ? effect.message.to : []);
    node = next;
    if (to.length > 0) return { ticks, to, node };
  }
  return { ticks: Infinity, to: [], node };
}

describe("A node with a long timeout and no leader", () => {
  it("campaigns after one to two seconds, and later after each failed election", () => {
    assertEquals([0, 0.999].map((random) => nextRequests(leaderless(), random).ticks), [10, 20]);
    assertEquals([3, 4, 5].map((term) => nextRequests(leaderless({ term })).ticks), [10, 20, 40]);
  });

  it("retries a split vote one tick after each connected voter with a lower ID", () => {
    const ticksBeside = (id: number) =>
      nextRequests(candidate({ options, status, election: { peers: [peer(id, { connected: true })] } })).ticks;
    assertEquals([1, 3].map(ticksBeside), [11, 10]);
  });

  it("waits for its timer unless every condition holds", () => {
    const flags = [{ connected: false }, { hasLongTimeout: false }, { leaseEndsOnDisconnect: false }, {
      stalled: true,
    }];
    const nodes = [
      ...flags.map((flag) => leaderless({ status: { ...status, ...flag } })),
      leaderless({ lead: O.some(1) }),
      leaderless({ log: Log.after(), stable: 0, commit: 0, applied: 0 }),
      leaderless({ election: { promisedMs: 1 } }),
    ];
    assertEquals(nodes.map((node) => nextRequests(node).ticks), nodes.map(() => Infinity));
  });

  it("keeps its pre-votes, and asks the other voters again", () => {
    const response = (from: number, granted: boolean): Message => (
      { type: "RequestPreVoteResponse", from, to: 2, term: granted ? 3 : 2, granted }
    );
    const first = nextRequests(leaderless({ configuration: ofVoters(1, 2, 3, 4, 5) }));
    const second = nextRequests(after(first.node, response(2, true), response(1, true), response(3, false)));
    assertEquals([second.ticks, second.to, after(second.node, response(3, true)).role], [10, [3, 4, 5], "candidate"]);
  });
});

Deno.test("a transfer ends when its target closes its connection, but only with a long timeout", () => {
  const effects = (hasLongTimeout: boolean, closed: number) => {
    const node = leader({ options, status: { hasLongTimeout } }, {
      transfer: O.some({ transferee: 1, ticket: O.some(7) }),
    });
    return step(node, { type: "PeerStatus", ...peer(closed, { connected: false }) })[1];
  };
  assertEquals(effects(true, 1), [{ type: "Rejected", ticket: O.some(7), reason: "TransferTimedOut" }]);
  assertEquals([effects(true, 3), effects(false, 1)], [[], []]);
});

Deno.test("a voter with the job that its leader lacks takes over after five seconds, but a merely preferred one waits", () => {
  const transfers = (priority: number, ticks: number) => {
    const first = leader({ options, status, election: { peers: [peer(1, { priority })] } });
    const node = after(first, ...Array<Message>(ticks).fill({ type: "Tick", random: 0 }));
    return node.role === "leader" && O.isSome(node.own.transfer);
  };
  assertEquals([transfers(JOB_PRIORITY_BONUS, 45), transfers(JOB_PRIORITY_BONUS, 55)], [false, true]);
  assertEquals(transfers(1, 250), false);
});
