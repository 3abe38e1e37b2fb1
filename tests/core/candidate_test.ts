import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import type { Message } from "../../core/message.ts";
import { step } from "../../core/step.ts";
import { after, candidate, EARLY, entry, FROM_1, LAST, outputs, peer, preCandidate, SNAPSHOT } from "./nodes.ts";

describe("A candidate", () => {
  it("ignores the messages of other roles", () => {
    const types = [
      ...[
        "TimeoutNow",
        "ReadIndexResponse",
        "AppendResponse",
        "HeartbeatResponse",
        "ForgetLeader",
        "Beat",
        "CheckQuorum",
      ],
      ...["Unreachable", "SnapshotStatus", "ForwardedReadIndex", "ForwardedTransferLeader", "RequestVoteResponse"],
    ];
    const node = preCandidate();
    for (const type of types) assertEquals(step(node, { type, ...FROM_1 } as Message), [node, []], type);
  });

  it("drops a forwarded proposal", () => {
    const node = candidate();
    assertEquals(after(node, { type: "ForwardedPropose", ...FROM_1, term: 0, entries: [entry(0, 0)] }), node);
  });

  it("follows the sender of a snapshot", () => {
    const { commit, lead, role } = after(candidate(), { type: "InstallSnapshot", ...FROM_1, snapshot: SNAPSHOT });
    assertEquals([role, lead, commit], ["follower", O.some(1), 5]);
  });

  it("withdraws when it learns of a commit", () => {
    const { commit, role } = after(candidate({ commit: 0, applied: 0 }), {
      type: "CommitNotice",
      ...FROM_1,
      committed: LAST,
    });
    assertEquals([role, commit], ["follower", 1]);
  });

  it("does not wait for more support once it has lost an early pre-vote", () => {
    const node = preCandidate({ election: { early: EARLY, peers: [peer(1, { connected: true })] } }, [{
      from: 3,
      granted: false,
    }]);
    assertEquals(after(node, { type: "RequestPreVoteResponse", ...FROM_1, granted: false }).role, "follower");
  });

  it("does not lead if it was removed during its election", () => {
    const removed = candidate({ configuration: ofVoters(1) });
    assertEquals(outputs(removed, { type: "RequestVoteResponse", ...FROM_1, granted: true }), ["NotAMember"]);
  });
});
