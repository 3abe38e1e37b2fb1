/** Explaining replication during configuration changes. */
import { assert, assertStringIncludes } from "@std/assert";
import type { ConfChange } from "../../../core/mod.ts";
import { explainIndex, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { Action } from "../../core/properties/action.ts";
import { LEADER_ELECTED, settle, timelineIn } from "../stories/stories.ts";

Deno.test("explains why an unreachable or removed node was never sent an entry", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 4, lossy: true },
    { type: "unreachable", node: 1, peer: 3 },
    { type: "beat", node: 1 },
    settle(2),
    { type: "propose", node: 1, count: 1 },
    settle(4),
    { type: "propose", node: 1, count: 1 },
    settle(4),
    change([{ type: "removeNode", id: 3 }]),
    settle(6),
    { type: "propose", node: 1, count: 1 },
    settle(6),
  ]);
  const explanation = linesOfSentences(explainIndex(timeline, 3)).join("\n");
  assertStringIncludes(
    explanation,
    "Node 3 does not have the entry, and was never sent it: the leader was probing for a matching index, from 2 on, and waited for an answer.",
  );
  const later = linesOfSentences(explainIndex(timeline, 5)).join("\n");
  assertStringIncludes(
    later,
    "Node 3 does not have the entry, and was never sent it: it is not a member of the leader's configuration.",
  );
});

Deno.test("a commit in a joint configuration is explained with both majorities", async () => {
  const joint: readonly Action[] = [
    ...LEADER_ELECTED,
    change([{ type: "removeNode", id: 3 }], "jointExplicit"),
    settle(6),
  ];
  const done = await timelineIn([...joint, { type: "propose", node: 1, count: 1 }, settle(6)]);
  const explanation = linesOfSentences(explainIndex(done, 3)).join("\n");
  assert(
    /because majorities of both halves of the joint configuration hold the log up to this index: nodes 1 and 2\./.test(
      explanation,
    ),
    explanation,
  );
  const cut = await timelineIn([
    ...joint,
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 1, count: 1 },
    settle(2),
  ]);
  assertStringIncludes(
    linesOfSentences(explainIndex(cut, 3)).join("\n"),
    "Leader 1 knows that node 1 holds the entry, which is not a majority of both halves of the joint configuration: no acknowledgement from nodes 2 and 3.",
  );
});

function change(changes: ConfChange["changes"], transition: ConfChange["transition"] = "auto"): Action {
  return { type: "proposeConfChange", node: 1, change: { transition, changes, context: new Uint8Array(0) } };
}
