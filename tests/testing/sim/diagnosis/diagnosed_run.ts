// Runs the lasting phase on a calm cluster, and collects what `status`, `doctor` and `explain` say about it.
import type { NodeId } from "../../../../core/entry.ts";
import { findingsOf } from "../../../../effects/debugger/findings/findings_of.ts";
import { openTimeline } from "../../../../effects/debugger/timeline/open_timeline.ts";
import { type CollectedReports, diagnoseCollected } from "../../../../effects/runtime/diagnosis/fetch_reports.ts";
import type { Finding } from "../../../../effects/runtime/findings/finding.ts";
import type { Recorder } from "../../../../effects/runtime/node/contract/settings.ts";
import { orThrow } from "../../../../effects/base/problem.ts";
import { summarize } from "../../../../effects/runtime/status/summarize.ts";
import { RunRecording } from "../../../../effects/testing/sim/batch/recording.ts";
import { Clients } from "../../../../effects/testing/sim/clients/workload.ts";
import type { InjectedFault } from "../../../../effects/testing/sim/lasting/faults.ts";
import { LastingPhase } from "../../../../effects/testing/sim/lasting/phase.ts";
import type { Scenario } from "../../../../effects/testing/sim/lasting/scenario.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";
import { runWorld } from "../../../../effects/testing/sim/run_plan.ts";
import { World } from "../../../../effects/testing/sim/world.ts";
import { CALM } from "../../../../effects/testing/trials/faults.ts";
import { servedReport } from "../../../runtime/diagnosis/faulty_cluster.ts";
import { counterApp } from "../setup.ts";
import { type Truth, untruthsIn, untruthsInStatus } from "./truth.ts";
import { withStrictChanges } from "../strict_changes.ts";

type CounterWorld = World<number, number, null, number>;

/** Long enough to elect a leader. */
const WARM_UP_MS = 3_000;

/** Long enough for every node to recover and to notice that. */
const AFTERMATH_MS = 12_000;

/** The nodes' answers at one moment, and what had really happened by then. */
interface Inspection {
  readonly truth: Truth;
  readonly answers: CollectedReports;
  /** The node that `status` asks. */
  readonly asked: NodeId;
  /** What the nodes' dates are ahead of the simulated time. */
  readonly epochMs: number;
}

/** The inspections while the faults last and after they have healed. Each has its recordings in a subdirectory. */
export type DiagnosedRun = Readonly<Record<"during" | "after", Inspection>>;

/** A plan without faults before the lasting phase, so that every fault is known. */
export function calmPlan(seed: number, nodes?: number): Plan & { readonly exactClocks: true } {
  const plan = makePlan(seed, { faults: { ...CALM, clockDrift: 0 }, seconds: 1, clients: 1, nodes, lasting: true });
  return { ...plan, exactClocks: true };
}

/** Runs `scenario` and writes the recordings to `folder`. Throws if the run itself fails. */
export async function diagnosedRun(plan: Plan, scenario: Scenario, folder: string): Promise<DiagnosedRun> {
  const recordings = { during: new RunRecording(), after: new RunRecording() };
  const run: Partial<Record<keyof DiagnosedRun, Inspection>> = {};
  const recorder = (id: NodeId): Recorder => {
    const both = (["during", "after"] as const).map((when) => ({ when, inner: recordings[when].recorder(id) }));
    const open = (): readonly Recorder[] => both.filter(({ when }) => !(when in run)).map(({ inner }) => inner);
    return {
      begin: (...start) => open().forEach((inner) => inner.begin(...start)),
      folded: (...step) => open().forEach((inner) => inner.folded(...step)),
      close: async (why) => void await Promise.all(open().map((inner) => inner.close(why))),
    };
  };
  const { failure } = await runWorld(new World(counterApp, withStrictChanges(plan), { recorder }), async (world) => {
    for (const recording of Object.values(recordings)) recording.begin(world.clock);
    const clients = new Clients(world);
    world.workload = clients;
    await Promise.all(world.hosts.map((host) => host.start()));
    clients.start();
    await world.sleep(WARM_UP_MS);
    const hasJoin = scenario.operation.type === "join";
    await new LastingPhase(world, clients, { ...scenario, laggingMs: 0 }).run((faults) => {
      run.during = inspect(world, faults, Infinity, hasJoin);
    });
    const healedAt = world.clock.now();
    await world.sleep(AFTERMATH_MS);
    run.after = inspect(world, run.during?.truth.faults ?? [], healedAt, hasJoin);
  }, 600_000);
  const { during, after } = run;
  if (during === undefined || after === undefined) throw new Error(`${failure?.check}: ${failure?.sentence}`);
  for (const [when, recording] of Object.entries(recordings)) await recording.copyTo(`${folder}/${when}`);
  return { during, after };
}

/** Every statement of the three commands that is untrue, and every fault that one of them fails to name. */
export async function untruthsOf(run: DiagnosedRun, folder: string): Promise<readonly string[]> {
  const untruths: string[] = [];
  for (const [when, { answers, asked, epochMs, truth }] of Object.entries(run)) {
    const reported = diagnoseCollected(answers).map((finding) => shifted(finding, -epochMs));
    const recorded = findingsOf(orThrow(await openTimeline([`${folder}/${when}`], { verify: false })));
    untruths.push(
      ...untruthsIn(reported, truth, "reports").map((text) => `doctor ${when} the faults: ${text}`),
      ...untruthsIn(recorded, truth, "recordings").map((text) => `explain ${when} the faults: ${text}`),
      ...untruthsInStatus(summarize(asked, answers), truth).map((text) => `status ${when} the faults: ${text}`),
    );
  }
  return untruths;
}

export function shifted(finding: Finding, ms: number): Finding {
  return { ...finding, from: finding.from + ms, to: finding.to === null ? null : finding.to + ms };
}

/** Collects the reports as `doctor` does. A partition between the nodes does not keep it from reaching them. */
function inspect(
  world: CounterWorld,
  faults: readonly InjectedFault[],
  healedAt: number,
  hasJoin: boolean,
): Inspection {
  const { members = [] } = world.configuration ?? {};
  const hosts = world.hosts.filter(({ id }) => members.includes(id));
  const running = hosts.flatMap(({ gate, raft }) => raft === null || gate.frozen ? [] : [raft]);
  const reports = running.map(servedReport);
  const unanswered = hosts.filter(({ id }) => !reports.some((report) => report.id === id)).map(({ id, raft }) => {
    return {
      id,
      address: `node-${id}`,
      why: "",
      silence: raft === null ? "refused" : "mute",
      isRefused: false,
    } as const;
  });
  const asked = reports.find(({ id }) => !faults.some(({ node }) => node === id)) ?? reports[0];
  const { clock, plan: { electionMs, nodes } } = world;
  return {
    truth: {
      faults,
      healedAt,
      now: clock.now(),
      electionMs,
      members,
      newNodes: members.filter((id) => id > nodes),
      hasJoin,
    },
    answers: { reports, unanswered },
    asked: asked.id,
    epochMs: asked.at - clock.now(),
  };
}
