import { assertEquals, assertStringIncludes } from "@std/assert";
import { NO_BYTES } from "../../../core/entry.ts";
import { NODE_OPTIONS } from "../../../core/mod.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import { Node } from "../../../effects/recorder/node.ts";
import { reasonForVote } from "../../../effects/describe/describe_vote.ts";
import { readNode, writeNode } from "../../../effects/wire/node.ts";
import { decode } from "../../../effects/wire/reader.ts";
import { encode } from "../../../effects/wire/writer.ts";
import { explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import { stepDetails } from "../../../effects/debugger/viewer/step_details.ts";
import { singleNodeTimeline } from "../stories/single_node.ts";
import { right } from "../../support/either.ts";

const led = () => createCluster(3, { raft: NODE_OPTIONS }).elect(1).tick();
const CLOSED = { type: "PeerStatus", peer: 1, healthy: false, priority: 0, promiseMs: 0, connected: false } as const;

Deno.test("an ignored vote request is explained by the rule that applied", () => {
  const request = {
    type: "RequestVote",
    from: 3,
    to: 2,
    term: 2,
    last: { index: 1, term: 1 },
    transfer: false,
  } as const;
  const restarted = led().restart(2);
  assertStringIncludes(reasonForVote(restarted.node(2), request), "not to vote for another 900 ms");
  const repaired = restarted.step(2, { type: "EntriesLost", last: { index: 4, term: 1 } });
  assertEquals(
    reasonForVote(repaired.node(2), { ...request, transfer: true }),
    "it lost log entries up to 4/1 to corruption, and the candidate's log ends at 1/1",
  );
});

Deno.test("the options and state of the election rules survive the binary and the JSON encoding", () => {
  const leader = led().step(1, { type: "ReadIndex", ticket: 1, context: NO_BYTES }).settle()
    .step(1, { type: "TermAnnounced", term: 9, ms: 500 })
    .step(1, { type: "EntriesLost", last: { index: 4, term: 1 } })
    .partition(1, 2).disconnect(1, 2, { oneWay: true }).tick().node(1);
  const binary = right(decode(encode(leader, writeNode), readNode));
  const json = right(Node.decode(JSON.parse(JSON.stringify(Node.encode(leader)))));
  const rulesOf = (
    node: Node,
  ) => [node.options, node.election, node.role === "leader" && [node.own.lease, node.own.succession]];
  for (const copy of [binary, json]) assertEquals(rulesOf(copy), rulesOf(leader));
});

Deno.test("explain and the viewer give the reason from a recording", async () => {
  const timeline = await singleNodeTimeline([
    { type: "EntriesLost", last: { index: 40, term: 7 } },
    { type: "RequestVote", from: 2, to: 1, term: 9, last: { index: 30, term: 7 }, transfer: false },
  ]);
  const why = "because it lost log entries up to 40/7 to corruption";
  assertStringIncludes(
    linesOfSentences(explainStep(timeline, timeline.length)).join(" "),
    `ignores the request to vote for node 2 in term 9, ${why}`,
  );
  assertStringIncludes(
    stepDetails(timeline, timeline.length, 0).vote!,
    `ignores the request to vote for node 2 in term 9, ${why}`,
  );
});

Deno.test("the state of an early election survives the binary and the JSON encoding", () => {
  const own = { type: "OwnStatus", corrupt: false, stalled: false, priority: 0, needsLease: false } as const;
  const node = led().step(2, { ...own, connected: true, waivesLease: true }).step(2, CLOSED).node(2);
  assertEquals(node.election.early, { term: 1, ticks: 0, isAtStart: false });
  assertEquals(right(decode(encode(node, writeNode), readNode)).election, node.election);
  assertEquals(right(Node.decode(JSON.parse(JSON.stringify(Node.encode(node))))).election, node.election);
});
