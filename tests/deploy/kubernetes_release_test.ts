/** Runs the Dockerfile's commands with the manifest's arguments and environment. Only mount paths are replaced. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { afterAll, beforeAll, describe, it } from "@std/testing/bdd";
import { setTimeout as delay } from "node:timers/promises";
import { parseAllDocuments } from "yaml";
import { run } from "../examples/programs.ts";
import { runsReleaseTests } from "../support/tiers.ts";
import { Hosts } from "./hosts.ts";
import { waitFor } from "../support/wait.ts";
import { spawnChild } from "../support/children.ts";

const ROOT = `${import.meta.dirname}/../..`;
const PODS = [0, 1, 2, 3, 4].map((i) => `raftfold-${i}`);
const MAX_WRITES = 5_000;

interface Container {
  args: string[];
  env: { name: string; value?: string }[];
  readinessProbe: { httpGet: { path: string } };
}

describe(
  "the Kubernetes manifest",
  { ignore: !runsReleaseTests || Deno.build.os !== "linux" || Deno.uid() !== 0 },
  () => {
    const running = new Map<string, { child: Deno.ChildProcess; done: Promise<unknown> }>();
    const acknowledged: number[] = [];
    let directory: string, hosts: Hosts, server: Container, backup: Container, token: string;
    let [logs, isWriting, writer] = ["", true, Promise.resolve()];

    function dockerfile(instruction: string): string[] {
      const [, words] = Deno.readTextFileSync(`${ROOT}/docs/deploy/Dockerfile`).match(`\n${instruction} (\\[.*)`)!;
      // Outside a container, the program is not PID 1 and needs no init process.
      return JSON.parse(words.replace('"/tini", "--", ', "")).map((word: string) =>
        word === "deno" ? Deno.execPath() : word.replace(/^\/app/, ROOT)
      );
    }

    function container(pod: string, { args, env }: Container) {
      const expand = (text: string) =>
        text.replaceAll("$(POD_NAME)", pod).replace(/^\/(secrets|backups)/, `${directory}/$1`).replace(
          /^\/data/,
          `${directory}/${pod}`,
        );
      return hosts.command(pod, [...dockerfile("ENTRYPOINT"), ...args.map(expand)], {
        env: {
          DENO_DIR: `${directory}/cache`,
          ...Object.fromEntries(env.map(({ name, value = pod }) => [name, expand(value)])),
        },
        stdout: "null",
        stderr: "piped",
      });
    }

    function start(pod: string) {
      Deno.mkdirSync(`${directory}/${pod}/lost+found`, { recursive: true });
      const child = spawnChild(container(pod, server));
      const log = new WritableStream<string>({ write: (text) => void (logs = `${logs}${pod}: ${text}`.slice(-8_000)) });
      running.set(pod, {
        child,
        done: Promise.all([child.stderr.pipeThrough(new TextDecoderStream()).pipeTo(log), child.status]),
      });
    }

    /** Adds a pod to the headless Service. */
    function publish(pod: string) {
      for (const name of [`${pod}.raftfold-peers`, "raftfold-peers"]) hosts.publish(pod, name);
    }

    async function stop(pod: string, signal: Deno.Signal = "SIGTERM") {
      const { child, done } = running.get(pod)!;
      running.delete(pod);
      child.kill(signal);
      await done;
    }

    /** Returns the response body, or null if the request failed. */
    async function curl(pod: string, path: string, ...options: string[]) {
      const words = [
        "curl",
        "-sf",
        "--noproxy",
        "*",
        "-m",
        "10",
        "--cacert",
        `${directory}/secrets/ca.pem`,
        ...options,
        `https://${pod}.raftfold-peers:8080${path}`,
      ];
      const { success, stdout } = await hosts.command("client", words).output();
      return success ? new TextDecoder().decode(stdout) : null;
    }
    const api = (pod: string, path: string, ...options: string[]) =>
      curl(pod, path, "--oauth2-bearer", token, ...options);
    const members = async (): Promise<{ id: number; address: string; part: string }[]> =>
      JSON.parse(await api(PODS[0], "/status") ?? "{}").members ?? [];
    const idOf = async (pod: string) => (await members()).find(({ address }) => address.startsWith(pod))?.id;

    async function until(what: string, condition: () => boolean | Promise<boolean>) {
      await waitFor(what, condition, { details: () => logs });
    }

    /** Waits until exactly the running pods are ready voters and further writes have succeeded. */
    async function settle() {
      for (const pod of running.keys()) {
        await until(pod, async () => await curl(pod, server.readinessProbe.httpGet.path) !== null);
      }
      await until(
        "the voters",
        async () => (await members()).map(({ part }) => part).join("") === "voter".repeat(running.size),
      );
      const before = acknowledged.length;
      await until("writes", () => acknowledged.length > before + 5);
    }

    async function write() {
      for (let n = 0; isWriting && n < MAX_WRITES; n++, await delay(50)) {
        const pod = [...running.keys()][n % running.size];
        if (await api(pod, `/raw/default/k${n}`, "-X", "PUT", "-d", `${n},`) !== null) acknowledged.push(n);
      }
    }

    beforeAll(async () => {
      directory = await Deno.makeTempDir();
      const objects = parseAllDocuments(await Deno.readTextFile(`${ROOT}/docs/deploy/kubernetes.yaml`)).map((one) =>
        one.toJS()
      );
      [server] = objects.find(({ kind }) => kind === "StatefulSet").spec.template.spec.containers;
      [backup] = objects.find(({ kind }) => kind === "CronJob").spec.jobTemplate.spec.template.spec.containers;
      await run("sh", [`${ROOT}/docs/deploy/make-secrets.sh`, `${directory}/secrets`]);
      token = (await Deno.readTextFile(`${directory}/secrets/admin-token`)).trim();
      await run("env", [`DENO_DIR=${directory}/cache`, ...dockerfile("RUN")]);
      hosts = new Hosts(`${directory}/hosts`);
      for (const host of [...PODS, "client"]) await hosts.add(host);
      hosts.publish(PODS[0], "raftfold");
    });

    afterAll(async () => {
      isWriting = false;
      await writer;
      await Promise.allSettled([...running.keys()].map((pod) => stop(pod, "SIGKILL")));
      await hosts.close();
      await Deno.remove(directory, { recursive: true });
    });

    it("bootstraps three pods whose names resolve late, and requires the token", async () => {
      PODS.slice(0, 3).forEach(start);
      await until("the first log line", () => logs !== "");
      PODS.slice(0, 3).forEach(publish);
      writer = write();
      await settle();
      assertEquals(await curl(PODS[0], `/raw/default/k${acknowledged[0]}`), null);
    });

    it("shows every pod in the overview of one", async () => {
      await until(
        "a healthy overview",
        async () => JSON.parse(await api(PODS[0], "/cluster") ?? "{}").health === "healthy",
      );
    });

    it("survives a rolling restart", async () => {
      for (const pod of PODS.slice(0, 3).reverse()) {
        await stop(pod);
        start(pod);
        await settle();
      }
    });

    it("scales to five pods and back to three", async () => {
      PODS.slice(3).forEach(start);
      PODS.slice(3).forEach(publish);
      await settle();
      for (const pod of PODS.slice(3)) {
        assert(await api(PODS[0], `/members/${await idOf(pod)}`, "-X", "DELETE") !== null, logs);
      }
      for (const pod of PODS.slice(3)) await stop(pod);
      await settle();
    });

    it("replaces a pod that lost its volume under a new id", async () => {
      const before = await idOf(PODS[1]);
      await stop(PODS[1], "SIGKILL");
      await Deno.remove(`${directory}/${PODS[1]}`, { recursive: true });
      start(PODS[1]);
      await settle();
      assertGreater(await idOf(PODS[1]), before);
    });

    it("runs the backup job", async () => {
      await Deno.mkdir(`${directory}/backups`);
      const { code, stderr } = await container("client", backup).output();
      assertEquals(code, 0, new TextDecoder().decode(stderr));
      assertGreater((await Deno.stat(`${directory}/backups/client.backup`)).size, acknowledged.length);
    });

    it("has every acknowledged write on every pod", async () => {
      isWriting = false;
      await writer;
      for (const pod of running.keys()) {
        assertEquals(await api(pod, `/raw/default/k{${acknowledged}}`), `${acknowledged},`, pod);
      }
    });
  },
);
