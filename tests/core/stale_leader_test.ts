// A learner cannot campaign, so only its answers can tell its leader of a higher term.
import { assertEquals } from "@std/assert";
import { type Change, NO_CHANGE, proposeConfChange } from "../../core/mod.ts";
import { createCluster } from "../../effects/testing/cluster/mod.ts";

function change(type: Change["type"], id: number) {
  return proposeConfChange({ ...NO_CHANGE, changes: [{ type, id }] });
}

for (const raft of [{}, { preVote: true }, { checkQuorum: true }, { preVote: true, checkQuorum: true }]) {
  Deno.test(`a learner whose term a removed node has raised rejoins, with ${JSON.stringify(raft)}`, () => {
    const disturbed = createCluster(3, { raft }).elect(1).tick(2).partition(3)
      .propose(change("removeNode", 3), 1).settle().propose(change("addLearnerNode", 2), 1).settle()
      .connect(2, 3).campaign(3).settle().crash(3).heal().tick(50);
    assertEquals(disturbed.propose("after", 1).tick(5).applied(2), ["after"]);
  });
}
