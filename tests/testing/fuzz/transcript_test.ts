/** Messages beside those of the paper do not weaken the check of `fuzzRaft`. */
import { assertEquals, assertRejects } from "@std/assert";
import { FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { fuzzRaft, fuzzSubject } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { isFullRun, times } from "../../support/times.ts";
import { type Habits, withMessages } from "./paper_raft.ts";

type Create = (host: RaftHost) => FuzzedNode;

/** A follower forwards each command, and its leader answers with `receipt`, a term and `success`. */
function forwarding(receipt: object, delayMs: number, habits: Habits = {}): Create {
  return (host) => {
    const node = withMessages(habits)(host);
    let [leader, term] = [0, 0];
    const offer = (command: string): Promise<unknown> => Promise.try(() => node.propose(command)).catch(() => {});
    return {
      ...node,
      propose: (command) => (leader !== 0 && host.send(leader, { forward: `${command}!` }), node.propose(command)),
      receive(message, from) {
        if ("ticket" in message) return;
        term = Math.max(term, message.term ?? 0);
        if ("prevLogIndex" in message) leader = from;
        if (!("forward" in message)) return node.receive(message, from);
        const answer = (): void => host.send(from, { ...receipt, ticket: 1, term, success: true });
        if (delayMs === 0) answer();
        else host.clock.setTimeout(answer, delayMs);
        return offer(message.forward);
      },
    };
  };
}

const RECEIPTS = [[{ type: "ForwardResponse" }, 0], [{ type: "ClientReply" }, 20], [{}, 0]] as const;

for (const [receipt, delayMs] of RECEIPTS) {
  landingTest(
    `answering a forwarded command with ${JSON.stringify(receipt)} after ${delayMs} ms hides no rule`,
    async () => {
      const { unchecked } = await fuzzSubject({ create: forwarding(receipt, delayMs) }, { seeds: times(20, 2) });
      assertEquals(unchecked, []);
    },
  );
}

// Shrinking this failure takes seconds.
if (isFullRun) {
  releaseTest("a bug that needs the whole check is found beside forwarded commands", async () => {
    const create = forwarding({ type: "ForwardResponse" }, 0, { bug: "counts stale acknowledgements" });
    const run = fuzzRaft(create, { seeds: Array.from({ length: 16 }, (_, i) => 12 * (i + 1)) });
    assertEquals((await assertRejects(() => run, FuzzFailure)).rule, "commit-without-majority");
  });
}

landingTest("a response that no request waits for is not taken for a queue", async () => {
  const create: Create = (host) => {
    // A response on a link that has never carried an append rightly suggests that the appends are not recognized.
    let leader = 0;
    host.clock.setTimeout(() => leader !== 0 && host.send(leader, { term: 0, success: false, isIdle: true }), 500);
    const node = withMessages()(host);
    return {
      ...node,
      receive(message, from) {
        if ("prevLogIndex" in message) leader = from;
        return message.isIdle || node.receive(message, from);
      },
    };
  };
  assertEquals((await fuzzSubject({ create }, { seeds: times(20, 2) })).unchecked, []);
});

landingTest(
  "an acknowledgement with a field such as newCommands is not taken for the answer to a command",
  async () => {
    const create: Create = (host) =>
      withMessages({})({
        ...host,
        send: (to, message) =>
          host.send(to, Object.hasOwn(Object(message), "success") ? { ...Object(message), newCommands: 1 } : message),
      });
    assertEquals((await fuzzSubject({ create }, { seeds: 2 })).unchecked, []);
  },
);
