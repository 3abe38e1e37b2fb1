// What `status` says about ephemeral members, compared with what the simulation knows.
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { NodeReport } from "../../../../effects/runtime/diagnosis/node_report.ts";
import { reportJson } from "../../../../effects/runtime/monitor/status.ts";
import { statusText } from "../../../../effects/runtime/status/format.ts";
import { summarize } from "../../../../effects/runtime/status/summarize.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { Fleet } from "./fleet.ts";

async function run(seed: number, expect: number, scenario: (fleet: Fleet) => Promise<void>): Promise<void> {
  const fleet = new Fleet(seed, { program: "job", cleanupMs: 0, maxDnsLagMs: 0 });
  fleet.replicas = fleet.expect = expect;
  const failure = await fleet.run(() => scenario(fleet));
  assertEquals(failure, null, `seed ${seed}: ${failure?.check}: ${failure?.sentence}`);
}

function reportsOf({ pods }: Fleet): readonly NodeReport[] {
  return pods.flatMap(({ node }) => node ? reportJson({ node, dataDir: undefined, stopped: () => undefined }) : []);
}

/** Destroys one of four voters, and returns the advice once that has raised the alarm. */
async function adviceOnDeadVoter(fleet: Fleet): Promise<string> {
  fleet.replicas = 4;
  await fleet.settle();
  fleet.destroy(fleet.pods.find(({ node }) => node?.status().role !== "leader")!);
  fleet.replicas = 3;
  const isRaised = ({ observations }: NodeReport): boolean =>
    observations.some((one) => one.type === "Alert" && one.code === "DeadVoter" && one.to === null);
  await fleet.until("The alarm is raised", () => reportsOf(fleet).some(isRaised));
  const reports = reportsOf(fleet);
  const advice = summarize(reports[0].id, { reports, unanswered: [] }).nextSteps?.join(" ") ?? "";
  assertNotMatch(advice, /changeMembers|MEMBER REMOVE/);
  return advice;
}

landingTest(
  "a dead ephemeral voter beyond expect is left to the cluster, which removes it",
  () =>
    run(1, 3, async (fleet) => {
      assertMatch(
        await adviceOnDeadVoter(fleet),
        /^[^.]*wait until the cluster has removed the ephemeral node \d[^.]*\.$/,
      );
      await fleet.until("The voter is removed", () => fleet.voters.length === 3);
    }),
);

landingTest(
  "a dead ephemeral voter within expect calls for a new process, which gets it removed",
  () =>
    run(1, 4, async (fleet) => {
      assertMatch(await adviceOnDeadVoter(fleet), /or start a new process\..* once a new process replaces it\.$/);
      await fleet.world.sleep(15_000);
      assertEquals(fleet.voters.length, 4);
      fleet.replicas = 4;
      await fleet.settle();
      assertEquals(new Set(fleet.voters), new Set(fleet.pods.map(({ node }) => node?.id)));
    }),
);

releaseTest(
  "after the last voter is lost during a readmission, no screen presents former voters as current",
  async () => {
    for (let seed = 1; seed <= times(60, 12); seed++) {
      await run(seed, 3, async (fleet) => {
        const { world } = fleet;
        const [first, second, last] = world.shuffled(fleet.pods);
        if (world.below(2) === 0) await Promise.all([fleet.close(first), fleet.close(second)]);
        else await fleet.close(first).then(() => fleet.close(second));
        for (const pod of [first, second]) {
          fleet.resume(pod);
          await world.sleep(world.below(world.pick([1, 100, 3_000])));
        }
        fleet.destroy(last);
        await world.sleep(5_000);
        const all = reportsOf(fleet);
        for (const asked of all) {
          for (const reports of [[asked], all]) {
            const status = summarize(asked.id, { reports, unanswered: [] });
            const former = status.members.filter(({ id, role }) =>
              ["leader", "follower", "voter"].includes(role) && !fleet.voters.includes(id)
            );
            // Unless a report shows that a voter has left, the screen can only say that it may have.
            const isKnown = former.some(({ id }) =>
              reports.some((one) =>
                one.id === id && one.forming?.state === "Rejoining" ||
                one.members.length > 0 && !one.members.some((member) => member.id === id)
              )
            );
            const isQualified = !isKnown && status.commit > 0 && status.problems[0]?.includes("may have left since");
            assert(former.length === 0 || isQualified, `seed ${seed}: ${statusText(status)}`);
          }
        }
      });
    }
  },
);
