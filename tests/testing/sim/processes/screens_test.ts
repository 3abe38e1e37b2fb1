// What `status` says about ephemeral members, compared with what the simulation knows.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { NodeReport } from "../../../../effects/runtime/diagnosis/node_report.ts";
import { reportJson } from "../../../../effects/runtime/monitor/status.ts";
import { summarize } from "../../../../effects/runtime/status/summarize.ts";
import { longTest } from "../../../long.ts";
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

longTest(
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

longTest(
  "a dead ephemeral voter within expect calls for a new process, which gets it removed",
  () =>
    run(1, 4, async (fleet) => {
      assertMatch(await adviceOnDeadVoter(fleet), /or start a new process\..* more than 4 voters\.$/);
      await fleet.world.sleep(15_000);
      assertEquals(fleet.voters.length, 4);
      fleet.replicas = 4;
      await fleet.settle();
      assertEquals(new Set(fleet.voters), new Set(fleet.pods.map(({ node }) => node?.id)));
    }),
);
