import { assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { assertProblem, serverTest, withServer } from "./client.ts";
import { STATUS } from "../fake_node.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { FakeNode } from "../fake_node.ts";

serverTest("/status returns the node's status, with null for absent values", async ({ ask, node }) => {
  assertEquals(await (await ask("GET", "/status")).json(), {
    ...STATUS,
    vote: 1,
    lead: 1,
    members: [
      { id: 1, address: "127.0.0.1:7001", part: "voter", match: 12, connected: false },
      { id: 2, address: "127.0.0.1:7002", part: "voter", match: 10, connected: true, clockAheadMs: 250 },
      { id: 3, address: null, part: "learner", match: null, connected: false },
    ],
    running: true,
  });
  node.about = { vote: O.none, lead: O.none };
  node.stop({ type: "Closed" });
  const { vote, lead, running } = await (await ask("GET", "/status")).json();
  assertEquals({ vote, lead, running }, { vote: null, lead: null, running: false });
});

serverTest("/health is 200 while the node runs and knows a leader", async ({ ask, node }) => {
  const healthy = await ask("GET", "/health");
  assertEquals(healthy.status, 200);
  assertEquals(await healthy.json(), { healthy: true, id: 1, role: "leader", term: 7, lead: 1 });
  node.about = { role: "candidate", lead: O.none };
  const { message } = await assertProblem(await ask("GET", "/health"), 503, "Unhealthy");
  assertEquals(message, "Cannot serve requests: no leader is known.");
  node.about = { role: "follower", lead: O.some(2) };
  assertEquals((await (await ask("GET", "/health")).json()).lead, 2);
});

serverTest(
  "/health and /leader are 503 on a stopped node and reveal only the type of failure",
  async ({ ask, node }) => {
    node.stop({ type: "StorageFailed", message: "Cannot write /secret/place." });
    for (const path of ["/health", "/leader"]) {
      const { message } = await assertProblem(await ask("GET", path), 503, "Unhealthy");
      assertEquals(message, "Cannot serve requests: the node has stopped (StorageFailed).");
    }
  },
);

serverTest("/leader is 200 on the leader only, and names it elsewhere", async ({ ask, node }) => {
  const leader = await ask("GET", "/leader");
  assertEquals([leader.status, await leader.json()], [200, { id: 1, term: 7 }]);
  node.about = { role: "follower", lead: O.some(2) };
  assertEquals((await assertProblem(await ask("GET", "/leader"), 503, "NotLeader")).leader, { id: 2 });
  node.about = { role: "preCandidate", lead: O.none };
  assertEquals((await assertProblem(await ask("GET", "/leader"), 503, "NotLeader")).leader, null);
});

serverTest("/members lists the members and the configuration", async ({ ask }) => {
  const { members, configuration } = await (await ask("GET", "/members")).json();
  assertEquals(members[1], {
    id: 2,
    address: "127.0.0.1:7002",
    part: "voter",
    match: 10,
    connected: true,
    clockAheadMs: 250,
  });
  assertEquals([members.length, configuration], [3, STATUS.configuration]);
});

serverTest("/status and /members reject query parameters, while probes ignore them", async ({ ask }) => {
  for (const path of ["/status", "/members"]) await assertProblem(await ask("GET", `${path}?x=1`), 400, "BadRequest");
  for (const path of ["/health", "/leader"]) assertEquals((await (await ask("GET", `${path}?x=1`)).json()).term, 7);
});

serverTest("status endpoints send no requests to the cluster", async ({ ask, node }) => {
  for (const path of ["/status", "/health", "/leader", "/members", "/metrics"]) await (await ask("GET", path)).text();
  assertEquals(node.asked, []);
});

serverTest("/diagnosis returns findings and raw observations", async ({ ask, node }) => {
  node.journal.add({ type: "StoodStill", leader: true }, 4_000);
  const { findings, id, observations } = await (await ask("GET", "/diagnosis")).json();
  assertEquals([id, findings.length, observations.length], [1, 1, 1]);
  // There are two voters, so the stall of one cost the quorum.
  assertMatch(findings[0].text, /^No quorum: node 1 unavailable\. Leader 1 stalled from .* \(4\.0 s\)\.$/);
});

serverTest("/health and /ready are 503 while the disk hangs", async ({ ask, node }) => {
  node.about = { applied: STATUS.commit, stalled: "disk" };
  for (const path of ["/health", "/ready"]) {
    assertMatch((await assertProblem(await ask("GET", path), 503, "Unhealthy")).message, /disk/);
  }
});

testsThatNeed("net")("/ready allows a read 0.8 s, also with a long election timeout", async () => {
  const timeouts: unknown[] = [];
  const node = Object.assign(new FakeNode(STATUS), {
    barrier({ timeoutMs }: { readonly timeoutMs?: number } = {}) {
      timeouts.push(timeoutMs);
      return Promise.resolve(E.right(0));
    },
  });
  node.journal.timing = { electionMs: 30_000, heartbeatMs: 100 };
  await withServer({ node }, async ({ ask }) => void await (await ask("GET", "/ready")).text());
  assertEquals(timeouts, [800]);
});
