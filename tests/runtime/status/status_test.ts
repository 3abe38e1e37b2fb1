import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { LANDING } from "../../support/tiers.ts";
import manifest from "../../../deno.json" with { type: "json" };
import { status } from "../../../effects/cli/cluster/status.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { ClusterStatus } from "../../../effects/runtime/status/cluster_status.ts";
import { left, right } from "../../support/either.ts";
import { isGranted } from "../../support/permissions.ts";
import { servedKv, TOKEN } from "./served_kv.ts";
import { describe, it } from "../../support/bdd.ts";

const brief = (
  { failureTolerance, health, members }: ClusterStatus,
) => [health, failureTolerance, members.map(({ state }) => state).join(" ")];

describe("cluster status", { ignore: !isGranted("net", "read", "write", "env") }, () => {
  it("describes every member, whichever node is asked", LANDING, async () => {
    await using kv = await servedKv();
    for (const id of kv.ids) {
      const overview = await kv.overview(id);
      assertEquals([...brief(overview), overview.leader, overview.notes], ["healthy", 1, "up up up", 1, [
        'Node 1 replaced the previous leader for the recorded reason "a transfer was requested".',
      ]]);
      for (const member of overview.members) {
        assertEquals([member.version, member.lag], [manifest.version, 0]);
        assert(Object.values(member).every((value) => value !== null), JSON.stringify(member));
      }
    }
  });

  it("counts down the tolerated failures until the quorum is lost", async () => {
    await using kv = await servedKv();
    await kv.stop(3);
    assertEquals(await kv.statusCode(1, "/raw/default/a", { method: "PUT", headers: kv.headers }), 204);
    const degraded = await kv.overview(2);
    assertEquals(brief(degraded), ["degraded", 0, "up up unreachable"]);
    assertMatch(degraded.problems[0], /node 3/i);
    assert((degraded.members[2].lag ?? 0) > 0, "the stopped member must lag");
    await kv.stop(1);
    const lost = await kv.overview(2);
    assertEquals([...brief(lost), lost.leader], ["unavailable", null, "unreachable up unreachable", null]);
    assertMatch(lost.problems[0], /^No quorum/);
  });

  it(
    "does not count a partitioned member whose HTTP port answers, and forgets the problem after healing",
    LANDING,
    async () => {
      await using kv = await servedKv();
      kv.isolate(1);
      await kv.clock.advance(10_000);
      assertEquals(brief(await kv.overview(1)), ["degraded", 0, "unreachable up up"]);
      kv.network.healAll();
      await kv.clock.advance(15_000);
      assertEquals(brief(await kv.overview(1)), ["healthy", 1, "up up up"]);
    },
  );

  it("counts one full voter as failed, and blames its lag on its disk", LANDING, async () => {
    const disks = [1, 2, 3].map(() => memoryDisk({ capacity: 1_000_000 }));
    await using kv = await servedKv(disks);
    const fill = (id: number, bytes: number) => disks[id - 1].open("other", { create: true }).truncate(bytes);
    fill(3, 980_000);
    await kv.clock.advance(3_000);
    assertEquals(await kv.statusCode(1, "/raw/default/a", { method: "PUT", headers: kv.headers }), 204);
    await kv.clock.advance(20_000);
    const overview = await kv.overview(1);
    assertEquals([overview.failureTolerance, overview.problems.length], [0, 1], overview.problems.join("\n"));
    assertMatch(overview.problems[0], /^Node 3 .* nearly full/);
    // If all are full, every voter still takes deletes and serves reads.
    for (const id of kv.ids) fill(id, 920_000);
    await kv.clock.advance(10_000);
    assertEquals(brief(await kv.overview(1)), ["degraded", 1, "up up up"]);
  });

  it("counts a member whose HTTP port is closed, with a note", async () => {
    await using kv = await servedKv();
    await kv.servers[0].close();
    const overview = await kv.overview(2);
    assertEquals(brief(overview), ["healthy", 1, "up up up"]);
    assertStringIncludes(overview.notes[0], "Node 1 sent no report");
  });

  it("is not ready on a partitioned learner, and does not count learners as voters", async () => {
    await using kv = await servedKv();
    right(await kv.run(kv.nodes[0].changeMembers({ learners: new Map([[3, "n3:1"]]) })));
    assertEquals([await kv.statusCode(3, "/ready"), (await kv.overview(1)).failureTolerance], [200, 0]);
    kv.isolate(3);
    assertEquals([await kv.statusCode(3, "/health"), await kv.statusCode(3, "/ready")], [200, 503]);
  });

  it("tells a removed node from a lost quorum", LANDING, async () => {
    await using kv = await servedKv();
    right(await kv.run(kv.nodes[0].changeMembers({ remove: [3] })));
    await kv.clock.advance(12_000);
    const { nextSteps = [], problems } = await kv.overview(3);
    assertMatch(problems.join(), /^Node 3 has run as a removed member/);
    assertNotMatch([...problems, ...nextSteps].join(), /quorum|unreachable|recover/i);
    assertEquals(brief(await kv.overview(1)), ["healthy", 0, "up up"]);
  });

  it("is not ready on a learner that awaits its promotion", async () => {
    await using kv = await servedKv();
    right(await kv.run(kv.nodes[0].changeMembers({ learners: new Map([[3, "n3:1"]]) })));
    const status = kv.nodes[2].status();
    kv.nodes[2].status = () => ({ ...status, members: status.members.map((one) => ({ ...one, promised: true })) });
    assertEquals([await kv.statusCode(3, "/health"), await kv.statusCode(3, "/ready")], [200, 503]);
  });

  it("resets the log time through a follower", async () => {
    await using kv = await servedKv();
    const before = kv.nodes[0].status().commit;
    assertEquals(await kv.statusCode(2, "/time/reset", { method: "POST", headers: kv.headers }), 200);
    assert(kv.nodes[0].status().commit > before, "the reset must be committed");
  });

  it("is printed by the status command, with an exit code", LANDING, async () => {
    await using kv = await servedKv();
    const tokenFile = await Deno.makeTempFile();
    const printed: string[] = [];
    const output = { out: (text: string) => void printed.push(text), err() {}, terminal: false };
    const run = (json: boolean, nodes = [kv.servers[2].address, kv.url(2)]) =>
      status({ nodes, tokenFile, json }, output)();
    try {
      await Deno.writeTextFile(tokenFile, "wrong");
      assertStringIncludes(left(await run(false)).message, "--token-file");
      assertStringIncludes(left(await run(false, ["no port"])).message, "must be host:port");
      await Deno.writeTextFile(tokenFile, TOKEN);
      assertEquals([right(await run(true)), JSON.parse(printed[0]).failureTolerance], [0, 1]);
      await kv.stop(3);
      assertEquals(right(await run(false)), 1);
      assertMatch(
        printed[1],
        /^Degraded\. 2 of 3 voters up\. Tolerates no more failures\.\n {2}! .*\nNODE .*\n3 +unreachable/s,
      );
    } finally {
      await Deno.remove(tokenFile);
    }
  });
});
