// Three processes of the example host record their logs, and `replay` checks the directory as one run.
//
// A busy machine must not change who votes for whom, so all messages pass through a relay that the test controls.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { openFileStorage } from "../../effects/host/file/mod.ts";
import type { HostWrite } from "../../effects/host/mod.ts";
import type { LogReport } from "../../effects/logs/public.ts";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { freeAddresses } from "../support/ports.ts";
import { runDeno, spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";

const IDS = [1, 2, 3];

const inProject = (name: string): string => fileURLToPath(new URL(`../../${name}`, import.meta.url));
const RUN = ["run", "-qA", "--config", inProject("deno.json")];

/** The exit code and the JSON of `replay`. */
interface Replayed extends Pick<LogReport, "hints" | "violations"> {
  readonly code: number;
  readonly recordings: readonly Pick<LogReport, "skippedRules">[];
}

interface Envelope {
  readonly type: string;
  readonly from: number;
  readonly to: number;
  readonly term: number;
}

/** Receives the nodes' messages in place of their peers, and passes on those that `allows` accepts. */
class Relay implements AsyncDisposable {
  allows: (message: Envelope) => boolean = () => false;
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  readonly #open = new Map<WebSocket, Promise<unknown>>();
  readonly #toNodes = new Map<number, WebSocket>();

  constructor(readonly addresses: readonly string[]) {
    this.#server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
      const { response, socket } = Deno.upgradeWebSocket(request);
      this.#track(socket).onmessage = ({ data }) => this.#forward(data);
      return response;
    });
  }

  get port(): number {
    return this.#server.addr.port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.allows = () => false;
    for (const socket of this.#open.keys()) socket.close();
    await Promise.all([...this.#open.values(), this.#server.shutdown()]);
  }

  #forward(text: string): void {
    const message: Envelope = JSON.parse(text);
    if (!this.allows(message)) return;
    const socket = this.#socketTo(message.to);
    if (socket.readyState === WebSocket.OPEN) socket.send(text);
    else socket.addEventListener("open", () => socket.send(text));
  }

  #socketTo(id: number): WebSocket {
    const known = this.#toNodes.get(id);
    if (known !== undefined && known.readyState <= WebSocket.OPEN) return known;
    const socket = this.#track(new WebSocket(`ws://${this.addresses[id - 1]}/raft`));
    this.#toNodes.set(id, socket);
    return socket;
  }

  #track(socket: WebSocket): WebSocket {
    this.#open.set(socket, new Promise((resolve) => socket.onclose = resolve).then(() => this.#open.delete(socket)));
    return socket;
  }
}

class Processes implements AsyncDisposable {
  readonly cwd = tempDirectory();
  readonly relay = new Relay(freeAddresses(3));
  readonly #running = new Map<number, Deno.ChildProcess>();
  /** The term of the first leader. */
  #term = 0;

  start(id: number, ...flags: readonly string[]): void {
    const ownPort = this.relay.addresses[id - 1].split(":")[1];
    const ports = IDS.map((node) => [`PORT_${node}`, node === id ? ownPort : `${this.relay.port}`]);
    const args = [...RUN, inProject("docs/examples/host.ts"), `${id}`, "--record", ...flags];
    const env = { ...Object.fromEntries(ports), SNAPSHOT_EVERY: "3" };
    this.#running.set(id, spawnProcess(Deno.execPath(), args, { cwd: this.cwd, env, stderr: "null" }));
  }

  async kill(...ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      this.#running.get(id)?.kill("SIGKILL");
      await this.#running.get(id)?.status;
      this.#running.delete(id);
    }
  }

  /** Offers a command to each node until one commits it. Returns that leader. */
  write(body: string): Promise<number> {
    return waitFor(`a leader to commit ${body}`, async () => {
      for (const id of this.#running.keys()) {
        const url = `http://${this.relay.addresses[id - 1]}/kv`;
        const response = await fetch(url, { method: "POST", body, redirect: "manual" }).catch(() => null);
        if (await response?.text() === "OK\n") return id;
      }
      return null;
    });
  }

  /** A new cluster needs all its founders. This lets them elect a leader, and cuts the network once all have its first entry. */
  async found(): Promise<void> {
    const followers = new Set<number>();
    this.relay.allows = ({ from, term, type }) => {
      if (followers.size === 2) return false;
      if (type !== "AppendResponse") return true;
      if (term !== this.#term) followers.clear();
      this.#term = term;
      followers.add(from);
      return true;
    };
    for (const id of IDS) this.start(id, "--new");
    await waitFor("the first entry on all nodes", () => followers.size === 2);
  }

  /** Lets only `candidate` campaign, in the second term, with node 2 as its voter. Returns the line in which it receives `answer`. */
  askNode2(candidate: number, answer: RegExp): Promise<number> {
    const nextTerm = this.#term + 1;
    const isAnswer = (line: string) => answer.test(line) && line.includes(`"term":${nextTerm},`);
    this.relay.allows = ({ from, term, to, type }) =>
      /^Request(Pre)?Vote$/.test(type)
        ? from === candidate && to === 2 && term === nextTerm
        : /VoteResponse$/.test(type) && from === 2 && to === candidate;
    return waitFor(`the answer of node 2 to node ${candidate}`, async () => {
      const log = await Deno.readTextFile(`${this.cwd}/logs/node-${candidate}.jsonl`).catch(() => "");
      return log.split("\n").findIndex(isAnswer) + 1 || null;
    });
  }

  async replay(): Promise<Replayed> {
    const args = [...RUN, inProject("effects/cli.ts"), "replay", "logs", "--json"];
    const { code, stdout } = await runDeno(args, { cwd: this.cwd });
    return { code, ...JSON.parse(stdout) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill(...IDS);
    await this.relay[Symbol.asyncDispose]();
  }
}

/** Stores the writes again without their vote. Editing the file would break its checksums. */
async function forgetVote(path: string): Promise<void> {
  const original = await openFileStorage(path, { isNew: false });
  const writes = await original.read() as readonly HostWrite[];
  await original.close?.();
  assertEquals(writes.at(-1)?.hardState.vote, 1);
  await Deno.remove(path);
  const copy = await openFileStorage(path, { isNew: true });
  for (const write of writes) await copy.write({ ...write, hardState: { ...write.hardState, vote: null } });
  await copy.close?.();
}

const VOTE = /"RequestVoteResponse","from":2,.*"granted":true/;
const REFUSAL = /VoteResponse","from":2,.*"granted":false/;

releaseTest("the logs of three processes that are killed and restarted pass as one run", async () => {
  await using processes = new Processes();
  await processes.found();
  await processes.askNode2(1, VOTE);
  await processes.kill(2);
  processes.start(2);
  await processes.askNode2(3, REFUSAL);

  processes.relay.allows = () => true;
  for (const round of [1, 2]) {
    const leader = await processes.write(`a=${round}\nb=${round}`);
    await processes.kill(leader);
    Deno.writeTextFileSync(`${processes.cwd}/logs/node-${leader}.jsonl`, '{"node":', { append: true });
    await processes.write(`c=${round}\nd=${round}`);
    processes.start(leader);
  }
  await processes.write("e=1");
  await processes.kill(...IDS);

  // Hints are not compared: a write that stalls for seconds before a kill looks like a missing report.
  const { code, recordings, violations } = await processes.replay();
  assertEquals(recordings.map(({ skippedRules }) => skippedRules), [[]], "one run gets the whole check");
  assertEquals(violations, []);
  assertEquals(code, 0);
});

releaseTest("the same logs fail at the second vote, once a node forgets its first one", async () => {
  await using processes = new Processes();
  await processes.found();
  const firstVote = await processes.askNode2(1, VOTE);
  await processes.kill(2);
  await forgetVote(`${processes.cwd}/node-2.jsonl`);
  processes.start(2);
  const secondVote = await processes.askNode2(3, VOTE);
  await processes.kill(...IDS);

  const { code, hints, violations } = await processes.replay();
  const placeOf = ({ file, line }: { file: string; line: number }): string => `${basename(file)}:${line}`;
  const proofs = violations.filter(({ rule }) => rule === "two-votes").map((one) =>
    [one, ...one.evidence].map(placeOf)
  );
  assertEquals(proofs, [[`node-3.jsonl:${secondVote}`, `node-1.jsonl:${firstVote}`]]);
  assertStringIncludes(hints.map(({ kind }) => kind).join(), "host-rule-2");
  assertEquals(code, 1);
});
