import { assertEquals, assertLessOrEqual } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { createCluster, type TestCluster } from "../../../effects/testing/cluster/mod.ts";

describe("Figure 7: the leader of term 8", () => {
  const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
  const followerLogs = [
    [1, 1, 1, 4, 4, 5, 5, 6, 6],
    [1, 1, 1, 4],
    [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    [1, 1, 1, 4, 4, 4, 4],
    [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
  ];
  const disks = Object.fromEntries([leaderLog, ...followerLogs].map((log, i) => [i + 1, { log, term: 7 }]));
  const elected = () => createCluster(7, { disks }).elect(1);

  it("is elected by (a), (b), (e) and (f), but not by (c) and (d), whose logs are more up-to-date", () => {
    const cluster = elected();
    assertEquals(cluster.ids.map((id) => O.toNullable(cluster.node(id).vote)), [1, 1, 1, null, null, 1, 1]);
  });

  followerLogs.forEach((log, i) => {
    it(`repairs log (${"abcdef"[i]}) with at most one rejection per differing term`, () => {
      const [cluster, id] = [elected(), i + 2];
      assertEquals([cluster.logTerms(id), cluster.node(id).commit], [[...leaderLog, 8], 11]);
      const rejections = cluster.events().filter((event) =>
        event.type === "sent" && event.message.from === id && event.message.type === "AppendResponse" &&
        O.isSome(event.message.hint)
      );
      assertLessOrEqual(rejections.length, new Set([...leaderLog, ...log]).size - 1);
    });
  });
});

describe("Figure 8: an entry from an earlier term is not committed by counting replicas", () => {
  const logs = (cluster: TestCluster) => cluster.ids.map((id) => cluster.logTerms(id));
  const vote = (cluster: TestCluster, id: number) => cluster.drop().campaign(id).deliver().deliver();
  const start = () => createCluster(5, { raft: { maxSizePerMsg: 0 } }).elect(2);
  const a = () => vote(start(), 1).deliver({ to: 2 });
  const b = () => vote(a().crash(1), 5);
  // S1 loses term 3 and wins term 4. S3 rejects the first Append, then receives only the old entry.
  const c = () => vote(vote(b().crash(5).restart(1), 1), 1).drop({ to: 4 }).deliver().deliver().deliver().deliver();

  it("(a) S1 leads term 2 and replicates its entry only to S2", () => {
    assertEquals(logs(a()), [[1, 2], [1, 2], [1], [1], [1]]);
  });

  it("(b) S5 wins term 3 and appends a different entry at the same index", () => {
    assertEquals(logs(b()), [[1, 2], [1, 2], [1], [1], [1, 3]]);
  });

  it("(c) S1 leads again and has its old entry on a majority, but does not commit it", () => {
    const leader = c().node(1);
    assertEquals(logs(c()), [[1, 2, 4], [1, 2, 4], [1, 2], [1], [1, 3]]);
    assertEquals(leader.role === "leader" && leader.own.progress.map(({ match }) => match), [3, 3, 2, 0, 0]);
    assertEquals(leader.commit, 1);
  });

  it("(d) S5 wins term 5 and overwrites the old entry everywhere", () => {
    const cluster = vote(c().crash(1).restart(5), 5).elect(5).restart(1).tick();
    assertEquals(logs(cluster), new Array(5).fill([1, 3, 5]));
  });

  it("(e) once S1 commits an entry of its own term, the old entry is safe and S5 cannot win", () => {
    const committed = c().settle();
    assertEquals(committed.node(1).commit, 3);
    const cluster = vote(vote(committed.crash(1).restart(5), 5), 5);
    assertEquals(cluster.leaders(), []);
    assertEquals(logs(cluster.elect(3)).map((log) => log.slice(0, 3)), new Array(5).fill([1, 2, 4]));
  });
});
