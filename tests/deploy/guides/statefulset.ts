// Follows "Kubernetes" in deployment.md, and "In Kubernetes" in raftkv-backups.md.
import assert from "node:assert/strict";
import { checkRestore } from "./client.ts";
import { Namespace, type Pod } from "./namespace.ts";
import type { Workspace } from "./workspace.ts";

const SERVICE = "https://raftfold:8080";
const MANIFEST = "docs/deploy/kubernetes.yaml";

interface Member {
  readonly id: number;
  readonly address: string;
  readonly part: string;
}

export async function followStatefulSet(workspace: Workspace): Promise<void> {
  const { commands } = workspace;
  const image = workspace.image("raftfold");
  const namespace = new Namespace(workspace, "raftfold");

  await workspace.step("three pods become ready", async () => {
    const [build, ...deploy] = commands.deployStatefulSet.split("\n");
    await namespace.create();
    await namespace.publish(image, build);
    await workspace.run(deploy.join("\n"));
    await namespace.untilReady(3);
  });
  const client = await namespace.startClient(image, `${SERVICE}/kv/{n}`);

  const members = async (): Promise<readonly Member[]> =>
    JSON.parse(await client.request("GET", `${SERVICE}/members`)).members;

  async function untilVoters(count: number): Promise<void> {
    await namespace.untilReady(count);
    const parts = async (): Promise<string> => (await members()).map(({ part }) => part).join("");
    await workspace.until(`${count} voters`, async () => await parts() === "voter".repeat(count));
  }

  async function leader(): Promise<Pod> {
    const status = JSON.parse(await client.request("GET", `${SERVICE}/status`));
    const address = status.members.find(({ id }: Member) => id === status.lead)?.address;
    const pod = (await namespace.pods()).find(({ name }) => address?.startsWith(`${name}.`));
    assert(pod !== undefined, "No pod leads.");
    return pod;
  }

  async function applyBudget(mib: number): Promise<void> {
    workspace.edit(MANIFEST, (text) => text.replace(/(?<=RAFTFOLD_MEMORY_MIB, value: ")\d+/, String(mib)));
    await workspace.run(`kubectl apply -f ${MANIFEST}`);
  }

  await client.step("the image has the raftfold command", async () => {
    assert.match(await workspace.run(commands.status), /3 of 3 voters up/);
  });

  await client.step("a killed leader is restarted", async () => namespace.kill(await leader()));

  await client.step("a rollout replaces every pod", async () => {
    const before = (await namespace.pods()).map(({ uid }) => uid);
    await applyBudget(1_000);
    await workspace.run(commands.rollout);
    assert.deepEqual((await namespace.pods()).filter(({ isReady, uid }) => isReady && !before.includes(uid)).length, 3);
  });

  await client.step("a bad release stops at one pod, and a rollout takes it back", async () => {
    const before = await namespace.pods();
    await applyBudget(1); // A node refuses to start with this budget.
    const giveUp = new AbortController();
    const rollout = workspace.run(commands.rollout, { signal: giveUp.signal }).catch(String);
    const survivors = await namespace.countSurvivors(before).finally(() => giveUp.abort());
    assert.match(await rollout, /was stopped/);
    assert.deepEqual(survivors, 2);
    await applyBudget(1_000);
    await workspace.run(commands.rollout);
  });

  await client.step("it scales up to five voters", async () => {
    await workspace.run(commands.scaleUp);
    await untilVoters(5);
    // The next step is hardest if it stops the leader.
    const last = (await members()).find(({ address }) => address.startsWith("raftfold-4."));
    await client.request("POST", `${SERVICE}/transfer`, { body: { to: last?.id } });
  });

  await client.step("scaling down fails no request", async () => {
    await workspace.run(commands.scaleDown);
    await untilVoters(3);
    assert.deepEqual(await workspace.run("kubectl get pvc -l app=raftfold -o name | wc -l"), "3");
  }, { isSeamless: true });

  await client.step(
    "the leader's worker is drained",
    async () => namespace.drain("kubectl drain", await leader(), () => client.untilWritesSucceed()),
  );

  await checkRestore(client, {
    url: SERVICE,
    async take(): Promise<void> {
      await workspace.run(commands.takeBackup);
      await workspace.run(commands.fetchBackup);
    },
    async restore(): Promise<void> {
      const script = commands.restore.split("\n").at(-1) ?? "";
      await assert.rejects(() => workspace.run(script), /Cannot restore over a cluster/);
      await workspace.run(commands.restore);
      await untilVoters(3);
    },
  });
}
