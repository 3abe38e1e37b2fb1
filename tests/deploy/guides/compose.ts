// Follows "Compose" in deployment.md, and "With Compose" in raftkv-backups.md.
import assert from "node:assert/strict";
import { checkRestore, Client, CLIENT_COMMAND } from "./client.ts";
import { KILL_PROGRAM, type Workspace } from "./workspace.ts";

const COMPOSE = "docker compose -f docs/deploy/compose.yaml";
const URLS = [6480, 6481, 6482].map((port) => `https://127.0.0.1:${port}`);

export async function followCompose(workspace: Workspace): Promise<void> {
  const { commands, name } = workspace;
  const image = workspace.image("raftfold");
  const client = new Client(workspace, { exec: `docker exec ${name}`, logs: `docker logs ${name}` });
  const untilHealthy = (): Promise<void> =>
    workspace.until(
      "three healthy containers",
      async () => await workspace.run(`${COMPOSE} ps --format '{{.Health}}' | xargs`) === "healthy healthy healthy",
    );

  await workspace.step("three containers become healthy", async () => {
    workspace.diagnosis = `${COMPOSE} ps --all; ${COMPOSE} logs --tail 20`;
    workspace.deferRemoval(image);
    workspace.defer(`${COMPOSE} down --volumes --rmi local`);
    await workspace.run(commands.composeUp);
    await untilHealthy();
    workspace.defer(`docker rm --force ${name}`);
    // In the host's network, the client uses the published ports.
    await workspace.run(
      `docker run --detach --name ${name} --network host --volume "$PWD/secrets:/secrets:ro" --entrypoint "" ${image} ` +
        `${CLIENT_COMMAND} write ${URLS.map((url) => `'${url}/kv/{n}'`).join(" ")}`,
    );
    await client.untilWritesSucceed();
  });

  await client.step("a killed leader is restarted", async () => {
    const answers = await Promise.allSettled(URLS.map((url) => client.request("GET", `${url}/leader`)));
    const position = answers.findIndex(({ status }) => status === "fulfilled");
    assert(position >= 0, "No node leads.");
    const container = await workspace.run(`${COMPOSE} ps --quiet node${position + 1}`);
    // The command may end with its container.
    await workspace.run(`docker exec ${container} ${KILL_PROGRAM} || true`);
    const restarts = `docker inspect --format '{{.RestartCount}}' ${container}`;
    await workspace.until("the restart", async () => await workspace.run(restarts) === "1");
    await untilHealthy();
  });

  await client.step("a token that is replaced by renaming is no longer valid", async () => {
    const oldToken = await workspace.run("cat secrets/read-token");
    const newToken = await workspace.run(
      "cd secrets; openssl rand -hex 32 | tee new; chmod 644 new; mv new read-token",
    );
    for (const url of URLS) {
      const getStatus = (token: string): Promise<string> => client.request("GET", `${url}/status`, { token });
      await workspace.until("the new token", async () => await getStatus(newToken) !== "");
      await assert.rejects(() => getStatus(oldToken), /Status 401/);
    }
  }, { isSeamless: true });

  await checkRestore(client, {
    url: URLS[0],
    take: async () => void await workspace.run(commands.composeBackup),
    async restore(): Promise<void> {
      await workspace.run(commands.composeRestore);
      await workspace.run(commands.composeUp);
      await untilHealthy();
    },
  });
}
