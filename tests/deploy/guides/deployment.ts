// Follows "Kubernetes" and "Roll back" in containers.md.
import assert from "node:assert/strict";
import { Namespace } from "./namespace.ts";
import type { Workspace } from "./workspace.ts";

/** Lines that turn the guide's program into a bad release. The second one is harmless until a file appears. */
const CRASH_SOON = "setTimeout(() => Deno.exit(1), 8_000);";
const CRASH_ON_DEMAND =
  'Deno.unrefTimer(setInterval(() => Deno.stat("/data/crash").then(() => Deno.exit(1), () => {}), 100));';

export async function followDeployment(workspace: Workspace): Promise<void> {
  const { clone, commands, project } = workspace;
  const namespace = new Namespace(workspace, "app");
  const [good, crashesSoon, crashesLater] = ["1", "2", "3"].map((tag) => workspace.image("app", tag));

  /** Builds the guide's program with `firstLine` added. */
  function publish(image: string, firstLine = ""): Promise<void> {
    const program = Deno.readTextFileSync(`${clone}/docs/deploy/app/main.ts`);
    Deno.writeTextFileSync(`${project}/main.ts`, `${firstLine}\n${program}`);
    return namespace.publish(image, commands.buildApp.replace(good, image), project);
  }

  async function untilRolledOut(image: string): Promise<void> {
    await workspace.run("kubectl rollout status deployment/app");
    await namespace.untilReady(3);
    assert.deepEqual((await namespace.pods()).map((pod) => pod.image), [image, image, image]);
  }

  await workspace.step("three pods become ready", async () => {
    await namespace.create();
    await workspace.run("cp docs/deploy/app/Dockerfile docs/deploy/app/.dockerignore ..");
    Deno.writeTextFileSync(`${project}/deno.json`, commands.linkClone);
    await publish(good);
    await workspace.run(commands.deployApp);
    await untilRolledOut(good);
  });
  const client = await namespace.startClient(good, "http://app:8000");

  /** The state that each acknowledged visit has returned. */
  const states = async (): Promise<readonly { visits: number; ticks: number }[]> =>
    (await client.acknowledged()).map(({ reply = "" }) => JSON.parse(reply));

  /** Runs a step, after which the job must run, and no visit may have been lost. */
  function step(name: string, body: () => Promise<void>): Promise<void> {
    return client.step(name, async () => {
      await body();
      const ticks = async (): Promise<number> => (await states()).at(-1)?.ticks ?? 0;
      await client.untilWritesSucceed();
      const before = await ticks();
      await workspace.until("the job to run", async () => await ticks() > before);
      // The client waits for each response, so after a lost write it would see a count again.
      const counts = (await states()).map(({ visits }) => visits);
      assert.deepEqual(counts.filter((count, i) => i > 0 && count <= counts[i - 1]), []);
    });
  }

  await step("each pod in turn is killed and restarted", async () => {
    for (const pod of await namespace.pods()) await namespace.kill(pod);
  });

  await step("a release that crashes at once replaces no pod, and is undone", async () => {
    const before = await namespace.pods();
    await publish(crashesSoon, CRASH_SOON);
    await workspace.run(`kubectl set image deployment/app app=${crashesSoon}`);
    assert.deepEqual(await namespace.countSurvivors(before), 3);
    await workspace.run("kubectl rollout undo deployment/app");
    await untilRolledOut(good);
  });

  await step("a rollout replaces every pod", async () => {
    await publish(crashesLater, CRASH_ON_DEMAND);
    await workspace.run(`kubectl set image deployment/app app=${crashesLater}`);
    await untilRolledOut(crashesLater);
  });

  await step("a release that crashes after its rollout is rolled back", async () => {
    // The command may end with its container.
    for (const { name } of await namespace.pods()) {
      await workspace.run(`kubectl exec ${name} -- touch /data/crash || true`);
    }
    await namespace.untilPods("all pods to crash", (pods) => pods.every((pod) => pod.restarts > 0 && !pod.isReady));
    await workspace.run(commands.rollBackApp);
    await untilRolledOut(good);
  });

  await step("a worker is drained", async () => {
    const [pod] = await namespace.pods();
    await namespace.drain(commands.drainApp, pod, () => client.untilWritesSucceed());
  });

  for (const replicas of [5, 3]) {
    await step(`it scales to ${replicas} pods`, async () => {
      await workspace.run(`kubectl scale deployment app --replicas=${replicas}`);
      await namespace.untilReady(replicas);
    });
  }
}
