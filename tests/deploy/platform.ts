// Deploys the program of the container guide as its manifest and Dockerfile say: real processes, each on a new host with
// an empty directory. Only paths are replaced.
import { assertEquals, assertGreater, assertGreaterOrEqual, assertNotEquals } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseAllDocuments } from "yaml";
import { run } from "../examples/programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { Hosts } from "./hosts.ts";
import { waitFor } from "../support/wait.ts";
import { spawnChild } from "../support/children.ts";

export const ROOT = `${import.meta.dirname}/../..`;
export const APP = `${ROOT}/docs/deploy/app`;

interface Container {
  env: { name: string; value: string }[];
  readinessProbe: { httpGet: { path: string; port: number } };
  livenessProbe: { httpGet: { port: number } };
}

/** A program, and the directory of the raftfold that it imports. */
interface Image {
  readonly main: string;
  readonly library: string;
}

export const CURRENT: Image = { main: `${APP}/main.ts`, library: ROOT };

interface Pod {
  readonly name: string;
  image: Image;
  crashes: number;
  isTerminating: boolean;
  child?: Deno.ChildProcess;
  /** The exit code of its last container. */
  ended?: Promise<number>;
}

const RESTART_DELAY_MS = 2_000;

export class Platform {
  readonly directory = tempDirectory();
  /** What the job has printed. */
  readonly ticks: { ticks: number; fence: number; at: number }[] = [];
  /** The count in each response to a visit. */
  readonly visits: number[] = [];
  pods: readonly Pod[] = [];
  readonly #hosts: Hosts;
  readonly #objects = parseAllDocuments(Deno.readTextFileSync(`${APP}/kubernetes.yaml`)).map((one) => one.toJS());
  readonly #spec = this.#objects.find(({ kind }) => kind === "Deployment").spec;
  readonly #container: Container = this.#spec.template.spec.containers[0];
  readonly #clients: Promise<unknown>[] = [];
  #started = 0;
  #logs = "";

  constructor(family?: Hosts["family"]) {
    this.#hosts = new Hosts(`${this.directory}/hosts`, family);
  }

  /** Builds a variant of the guide's program. */
  image(edit: (source: string) => string, library = ROOT): Image {
    const source = Deno.readTextFileSync(CURRENT.main);
    assertNotEquals(edit(source), source);
    const main = `${this.directory}/${crypto.randomUUID()}.ts`;
    Deno.writeTextFileSync(main, edit(source));
    return { main, library };
  }

  /** Creates the secrets and the client's host. */
  async prepare(): Promise<void> {
    await run("sh", [`${ROOT}/docs/deploy/make-secrets.sh`, `${this.directory}/secrets`]);
    await this.#hosts.add("client");
  }

  async create(image: Image): Promise<void> {
    await this.prepare();
    for (let i = 0; i < this.#spec.replicas; i++) await this.start(image);
    for (const pod of this.pods) await this.serveWhenReady(pod);
  }

  /**
   * Like Kubernetes, it starts the next pod while the previous one is still terminating. It does not wait for
   * `minReadySeconds`, which a good release must not need.
   */
  async deploy(image: Image): Promise<void> {
    assertEquals(this.#spec.strategy.rollingUpdate, { maxSurge: 1, maxUnavailable: 0 });
    const exits: Promise<number>[] = [];
    for (const old of this.pods) {
      await this.serveWhenReady(await this.start(image));
      exits.push(this.terminate(old));
    }
    assertEquals(await Promise.all(exits), [0, 0, 0], this.#logs);
    await this.untilMembers(3);
  }

  /** Adds four pods at a time, as an autoscaler does. */
  async scaleUp(image: Image, replicas: number): Promise<void> {
    while (this.pods.length < replicas) {
      const size = Math.min(replicas, this.pods.length + 4);
      while (this.pods.length < size) await this.start(image);
      for (const pod of this.pods.slice(-4)) await this.untilReady(pod);
    }
  }

  /** Like `kubectl set image pods` and `kubectl wait`: each container restarts, and keeps its directory. */
  async setImage(image: Image): Promise<void> {
    for (const pod of this.pods) {
      pod.image = image;
      pod.child?.kill("SIGTERM");
    }
    for (const pod of this.pods) await this.serveWhenReady(pod);
  }

  /** Whether the pod's container outlasts `minReadySeconds`, after which a rollout would stop an old pod. */
  async becomesAvailable(pod: Pod): Promise<boolean> {
    await this.serveWhenReady(pod);
    const { crashes } = pod;
    const availableAt = Date.now() + 1_000 * (this.#spec.minReadySeconds ?? 0);
    while (pod.crashes === crashes && Date.now() < availableAt) await delay(100);
    return pod.crashes === crashes;
  }

  async start(image: Image): Promise<Pod> {
    const pod: Pod = { name: `app-${++this.#started}`, image, crashes: 0, isTerminating: false };
    await this.#hosts.add(pod.name);
    const peers = this.#objects.find(({ spec }) => spec.clusterIP === "None" && spec.publishNotReadyAddresses);
    for (const name of [pod.name, peers.metadata.name]) this.#hosts.publish(pod.name, name);
    this.pods = [...this.pods, pod];
    pod.ended = this.#supervise(pod);
    return pod;
  }

  terminate(pod: Pod, signal: Deno.Signal = "SIGTERM"): Promise<number> {
    pod.isTerminating = true;
    pod.child?.kill(signal);
    const graceMs = 1_000 * this.#spec.template.spec.terminationGracePeriodSeconds;
    const grace = setTimeout(() => pod.child?.kill("SIGKILL"), graceMs);
    return pod.ended!.finally(() => clearTimeout(grace));
  }

  /** Ends all pods, and checks that no count was lost, no fence fell and the guide's own program never crashed. */
  async finish(): Promise<void> {
    const deployedAt = Date.now();
    await this.until(
      "a tick and enough visits",
      () => this.ticks.some(({ at }) => at > deployedAt + 1_000) && this.visits.length > 50,
    );
    assertEquals(this.pods.map(({ crashes }) => crashes), [0, 0, 0], this.#logs);
    await this.#killAll();
    const { ticks, visits } = this;
    ticks.sort((a, b) => a.at - b.at);
    for (let i = 1; i < ticks.length; i++) {
      assertGreater(ticks[i].ticks, ticks[i - 1].ticks);
      assertGreaterOrEqual(ticks[i].fence, ticks[i - 1].fence);
    }
    assertGreater(ticks.at(-1)!.at, deployedAt);
    assertGreater(visits.length, 50);
    // After a lost write, a later visit would get the same count.
    assertEquals(new Set(visits).size, visits.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#killAll();
    await this.#hosts.close();
  }

  untilReady({ name }: Pod): Promise<void> {
    const { path, port } = this.#container.readinessProbe.httpGet;
    return this.until(`${name} to be ready`, async () => await this.curl(`${name}:${port}${path}`) !== "");
  }

  untilMembers(count: number): Promise<void> {
    const token = Deno.readTextFileSync(`${this.directory}/secrets/token`).trim();
    const url = `${this.pods[0].name}:${this.#container.livenessProbe.httpGet.port}/status`;
    return this.until(
      `${count} members`,
      async () => JSON.parse(await this.curl("--oauth2-bearer", token, url) || "{}").members?.length === count,
    );
  }

  /** Sends visits to a pod from when it is ready until one fails. */
  async serveWhenReady(pod: Pod): Promise<void> {
    await this.untilReady(pod);
    const { status, stdout } = spawnChild(this.#curl([
      "--no-buffer",
      "--fail-early",
      "--rate",
      "10/s",
      "-w",
      "\n",
      `${pod.name}:8000/[1-2000]`,
    ]));
    const read = forEachJson<{ visits: number }>(stdout, ({ visits }) => this.visits.push(visits));
    this.#clients.push(Promise.all([status, read]));
  }

  async curl(...words: string[]): Promise<string> {
    return new TextDecoder().decode((await this.#curl(words).output()).stdout);
  }

  #curl(words: readonly string[]): Deno.Command {
    return this.#hosts.command("client", ["curl", "-sf", "--noproxy", "*", "-m", "10", ...words], { stdout: "piped" });
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(what, condition, { details: () => this.#killAll().then(() => this.#logs) });
  }

  async #killAll(): Promise<void> {
    await Promise.all([...this.pods.map((pod) => this.terminate(pod, "SIGKILL")), ...this.#clients]);
  }

  /** Restarts the pod's container until the pod is terminated. */
  async #supervise(pod: Pod): Promise<number> {
    let code = await this.#runContainer(pod);
    while (!pod.isTerminating) {
      pod.crashes++;
      await delay(RESTART_DELAY_MS);
      if (!pod.isTerminating) code = await this.#runContainer(pod);
    }
    this.pods = this.pods.filter((other) => other !== pod);
    this.#hosts.unpublish(pod.name);
    return code;
  }

  async #runContainer(pod: Pod): Promise<number> {
    const map = `${this.directory}/${pod.name}.json`;
    const { imports } = JSON.parse(Deno.readTextFileSync(`${ROOT}/import_map.json`));
    const library = pathToFileURL(`${pod.image.library}/mod.ts`);
    Deno.writeTextFileSync(map, JSON.stringify({ imports: { ...imports, "@raftfold/raftfold": library } }));
    const mounted = (value: string) => value.replace(/^\/data/, `/${pod.name}`).replace(/^\//, `${this.directory}/`);
    const env = Object.fromEntries(this.#container.env.map(({ name, value }) => [name, mounted(value)]));
    const entrypoint: string[] = JSON.parse(Deno.readTextFileSync(`${APP}/Dockerfile`).match(/^ENTRYPOINT (.*)/m)![1]);
    const words = [
      Deno.execPath(),
      ...entrypoint.slice(entrypoint.indexOf("run"), -1),
      "--no-config",
      "--import-map",
      map,
      pod.image.main,
    ];
    pod.child = spawnChild(this.#hosts.command(pod.name, words, {
      env: { ...env, NO_PROXY: "*" },
      cwd: this.directory,
      stdout: "piped",
      stderr: "piped",
    }));
    const [{ code }, stderr] = await Promise.all([
      pod.child.status.finally(() => pod.child = undefined),
      pod.child.stderr.text(),
      forEachJson<Platform["ticks"][number]>(pod.child.stdout, (tick) => this.ticks.push(tick)),
    ]);
    this.#logs += `${pod.name}: ${stderr.slice(-1_000)}\n`;
    return code;
  }
}

/** Calls `found` with each line of `stream` that is a JSON object, as it arrives. */
async function forEachJson<A>(stream: Deno.ChildProcess["stdout"], found: (value: A) => void): Promise<void> {
  let rest = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (/^\{.*\}$/.test(line)) found(JSON.parse(line));
  }
}
