// Deploys the program of the container guide as its manifest says: real processes, each on a new host with an empty
// directory. Only mount paths are replaced.
import { assertEquals, assertGreater, assertGreaterOrEqual, assertLess } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseAllDocuments } from "yaml";
import { git, RELEASES } from "../compat/releases.ts";
import { run } from "../examples/programs.ts";
import { longTest, runsLongTests } from "../long.ts";
import { isFullRun } from "../times.ts";
import { Hosts } from "./hosts.ts";

const ROOT = `${import.meta.dirname}/../..`;
const APP = `${ROOT}/docs/deploy/app`;
const hasNamespaces = runsLongTests && Deno.build.os === "linux" && Deno.uid() === 0;

interface Container {
  env: { name: string; value: string }[];
  readinessProbe: { httpGet: { path: string; port: number } };
  livenessProbe: { tcpSocket: { port: number } };
}

/** A program, and the directory of the raftfold that it imports. */
interface Image {
  readonly main: string;
  readonly library: string;
}

const CURRENT: Image = { main: `${APP}/main.ts`, library: ROOT };

class Platform {
  readonly directory = Deno.makeTempDirSync();
  /** What the job has printed, in all pods that have ended. */
  readonly ticks: { ticks: number; fence: number; at: number }[] = [];
  /** The count in each response to a visit. */
  readonly visits: number[] = [];
  readonly #hosts = new Hosts(`${this.directory}/hosts`);
  readonly #objects = parseAllDocuments(Deno.readTextFileSync(`${APP}/kubernetes.yaml`)).map((one) => one.toJS());
  readonly #spec = this.#objects.find(({ kind }) => kind === "Deployment").spec;
  readonly #container: Container = this.#spec.template.spec.containers[0];
  readonly #pods = new Map<string, { child: Deno.ChildProcess; ended: Promise<number> }>();
  readonly #clients: Promise<void>[] = [];
  #started = 0;
  #logs = "";

  async create(image: Image): Promise<void> {
    await run("sh", [`${ROOT}/docs/deploy/make-secrets.sh`, `${this.directory}/secrets`]);
    await this.#hosts.add("client");
    for (let i = 0; i < this.#spec.replicas; i++) await this.#start(image);
    for (const pod of this.#pods.keys()) await this.#serveWhenReady(pod);
  }

  /** Like Kubernetes, it starts the next pod while the previous one is still terminating. */
  async deploy(image: Image): Promise<void> {
    assertEquals(this.#spec.strategy.rollingUpdate, { maxSurge: 1, maxUnavailable: 0 });
    const exits: Promise<number>[] = [];
    for (const { child, ended } of [...this.#pods.values()]) {
      await this.#serveWhenReady(await this.#start(image));
      child.kill("SIGTERM");
      const grace = setTimeout(
        () => child.kill("SIGKILL"),
        1_000 * this.#spec.template.spec.terminationGracePeriodSeconds,
      );
      exits.push(ended.finally(() => clearTimeout(grace)));
    }
    assertEquals(await Promise.all(exits), [0, 0, 0], this.#logs);
    const token = Deno.readTextFileSync(`${this.directory}/secrets/token`).trim();
    const url = `${[...this.#pods.keys()][0]}:${this.#container.livenessProbe.tcpSocket.port}/status`;
    await this.#until(
      "three members",
      async () => JSON.parse(await this.#curl("--oauth2-bearer", token, url) || "{}").members?.length === 3,
    );
  }

  /** Ends all pods, and checks that no count was lost and no fence fell. */
  async finish(): Promise<void> {
    const deployedAt = Date.now();
    await delay(1_500);
    await this.#killAll();
    const { ticks, visits } = this;
    ticks.sort((a, b) => a.at - b.at);
    for (let i = 1; i < ticks.length; i++) {
      assertGreater(ticks[i].ticks, ticks[i - 1].ticks);
      assertGreaterOrEqual(ticks[i].fence, ticks[i - 1].fence);
    }
    assertGreater(ticks.at(-1)!.at, deployedAt);
    assertGreater(visits.length, 50);
    assertEquals(new Set(visits).size, visits.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#killAll();
    await this.#hosts.close();
    await Deno.remove(this.directory, { recursive: true });
  }

  async #killAll(): Promise<void> {
    const pods = [...this.#pods.values()];
    for (const { child } of pods) child.kill("SIGKILL");
    await Promise.all([...pods.map(({ ended }) => ended), ...this.#clients]);
  }

  async #start({ library, main }: Image): Promise<string> {
    const pod = `app-${++this.#started}`;
    await this.#hosts.add(pod);
    const peers = this.#objects.find(({ spec }) => spec.clusterIP === "None" && spec.publishNotReadyAddresses);
    for (const name of [pod, peers.metadata.name]) this.#hosts.publish(pod, name);
    const map = `${this.directory}/${pod}.json`;
    const { imports } = JSON.parse(Deno.readTextFileSync(`${ROOT}/import_map.json`));
    Deno.writeTextFileSync(
      map,
      JSON.stringify({ imports: { ...imports, "@raftfold/raftfold": pathToFileURL(`${library}/mod.ts`) } }),
    );
    const mounted = (value: string) => value.replace(/^\/data/, `/${pod}`).replace(/^\//, `${this.directory}/`);
    const env = Object.fromEntries(this.#container.env.map(({ name, value }) => [name, mounted(value)]));
    const words = [Deno.execPath(), "run", "-A", "--cached-only", "--no-config", "--import-map", map, main];
    const child = this.#hosts.command(pod, words, { env, cwd: this.directory, stdout: "piped", stderr: "piped" })
      .spawn();
    const ended = child.output().then(({ code, stderr, stdout }) => {
      this.#pods.delete(pod);
      this.#hosts.unpublish(pod);
      this.#logs += `${pod}: ${new TextDecoder().decode(stderr).slice(-1_000)}\n`;
      this.ticks.push(...new TextDecoder().decode(stdout).split("\n").slice(0, -1).map((line) => JSON.parse(line)));
      return code;
    });
    this.#pods.set(pod, { child, ended });
    return pod;
  }

  /** Sends visits to a pod from when it is ready until one fails. */
  async #serveWhenReady(pod: string): Promise<void> {
    const { path, port } = this.#container.readinessProbe.httpGet;
    await this.#until(`${pod} to be ready`, async () => await this.#curl(`${pod}:${port}${path}`) !== "");
    this.#clients.push(
      this.#curl("--fail-early", "--rate", "10/s", `${pod}:8000/[1-2000]`).then((text) => {
        for (const [, count] of text.matchAll(/"visits":(\d+)/g)) this.visits.push(Number(count));
      }),
    );
  }

  async #curl(...words: string[]): Promise<string> {
    const { stdout } = await this.#hosts.command("client", ["curl", "-sf", "--noproxy", "*", "-m", "10", ...words])
      .output();
    return new TextDecoder().decode(stdout);
  }

  async #until(what: string, condition: () => Promise<boolean>): Promise<void> {
    for (const deadline = Date.now() + 60_000; !await condition(); await delay(500)) {
      if (Date.now() < deadline) continue;
      await this.#killAll();
      throw new Error(`Timed out waiting for ${what}.\n${this.#logs}`);
    }
  }
}

Deno.test(
  "deploys replace processes of 0.5.0, and then hardly pause the job",
  { ignore: !hasNamespaces || !isFullRun },
  async () => {
    await using platform = new Platform();
    const { directory } = platform;
    assertEquals(git("archive", `--output=${directory}/old.tar`, RELEASES.get(6)!, "core", "effects", "mod.ts"), "");
    await run("tar", ["-xf", `${directory}/old.tar`, "-C", directory]);
    const source = Deno.readTextFileSync(CURRENT.main);
    const removal = `import { removeStoppedOldVoters } from "${pathToFileURL(`${APP}/first_deploy.ts`)}";
    removeStoppedOldVoters(store, 3);`;
    Deno.writeTextFileSync(`${directory}/old.ts`, source.replace("ephemeralMember: true,", ""));
    Deno.writeTextFileSync(`${directory}/first.ts`, source.replace("const server", `${removal}\n$&`));
    await platform.create({ main: `${directory}/old.ts`, library: directory });
    await platform.deploy({ main: `${directory}/first.ts`, library: ROOT });
    const starts: number[] = [];
    for (let i = 0; i < Number(Deno.env.get("DEPLOYS") ?? 1); i++) {
      starts.push(Date.now());
      await platform.deploy(CURRENT);
    }
    await platform.finish();
    const gaps = platform.ticks.slice(1).map(({ at }, i) => ({ at, ms: at - platform.ticks[i].at }));
    const pauses = starts.map((from, i) =>
      Math.max(...gaps.filter(({ at }) => at >= from && at < (starts[i + 1] ?? Infinity)).map(({ ms }) => ms))
    );
    console.log(
      `${platform.visits.length} visits. The longest time between two ticks of each deploy, in ms: ${pauses}`,
    );
    // This allows for a busy machine. The simulation of deploys has the strict limit.
    assertLess(Math.max(...pauses), 5_000);
  },
);

/** Runs the Compose script with a stand-in for `docker`, whose `up` exits with `upCode`. Returns what it was asked. */
async function rollOut(upCode: number): Promise<{ code: number; calls: string[] }> {
  const directory = await Deno.makeTempDir();
  try {
    const docker = `#!/bin/sh\necho "$*" >>calls\ncase $2 in ps) echo a b ;; up) exit ${upCode} ;; esac\n`;
    await Deno.writeTextFile(`${directory}/docker`, docker, { mode: 0o755 });
    const options = { args: [`${APP}/rollout.sh`, "web", "2"], cwd: directory, env: { PATH: directory } };
    const { code } = await new Deno.Command("/bin/sh", options).output();
    const calls = (await Deno.readTextFile(`${directory}/calls`)).trim().split("\n").slice(1);
    return { code, calls: calls.map((call) => call.replace(/compose up .*--no-recreate --wait .*(web=\d) web/, "$1")) };
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

if (Deno.build.os !== "windows") {
  longTest("the Compose script stops an old container only after a new one is healthy", async () => {
    assertEquals(await rollOut(0), { code: 0, calls: ["web=3", "stop a", "rm a", "web=3", "stop b", "rm b", "web=2"] });
    assertEquals(await rollOut(1), { code: 1, calls: ["web=3"] });
  });
}
