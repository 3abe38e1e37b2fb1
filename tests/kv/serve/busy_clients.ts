// The peak memory of three RaftKV nodes with the smallest budget, while clients of one kind keep a follower busy: 1,000
// Redis clients, or as many HTTP clients as that budget admits.
//
//   deno run -A tests/kv/serve/busy_clients.ts [CHECKOUT] [LOAD...]
import { assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { inFolder } from "../../support/directory.ts";
import { right, some } from "../../support/either.ts";
import { runProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";

export const BUDGET_MIB = 256;
const REDIS_CLIENTS = 1_000;
/** The limit at this budget is 256, and one connection asks for the status. */
const HTTP_WRITERS = 255;
const WATCHERS = 192;
const IDS = [1, 2, 3];
const THIS_CHECKOUT = fileURLToPath(new URL("../../../", import.meta.url));

interface Targets {
  /** Opens `count` connections to the follower. */
  open(port: "resp" | "http", count: number): Promise<readonly Socket[]>;
  /** Sends `count` requests to the leader, one after the other. */
  send(port: "resp" | "http", request: string, count: number): Promise<void>;
}

const value = (bytes: number) => "v".repeat(bytes);
const redis = (...words: string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
const put = (bytes: number) =>
  `PUT /raw/default/k?timeoutMs=60000 HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${bytes}\r\n\r\n${value(bytes)}`;

/** Each returns how many of its requests or events have failed or were lost. */
export const LOADS: Record<string, (targets: Targets) => Promise<number>> = {
  "large-pipelines": (targets) => pipelines(targets, 4, 50_000),
  "small-pipelines": (targets) => pipelines(targets, 400, 500),
  "reading-watchers": (targets) => watchers(targets, 10, 50_000, false),
  "stalled-watchers": (targets) => watchers(targets, 150, 50_000, true),
  "reading-subscribers": (targets) => subscribers(targets, 20, 30_000, false),
  "stalled-subscribers": (targets) => subscribers(targets, 400, 30_000, true),
  "stalled-subscribers-of-small-messages": (targets) => subscribers(targets, 1_200, 4_000, true),
  async "http-writers"({ open }) {
    const request = Buffer.from(put(50_000));
    return sum(
      await Promise.all((await open("http", HTTP_WRITERS)).map(async (socket) => {
        let failed = 0;
        for (let i = 0; i < 4; i++) {
          socket.write(request);
          if (!/^HTTP\/1.1 2/.test(await nextData(socket))) failed++;
        }
        return failed;
      })),
    );
  },
};

async function pipelines({ open }: Targets, depth: number, bytes: number): Promise<number> {
  const requests = Buffer.from(redis("SET", "k", value(bytes)).repeat(depth));
  return sum(
    await Promise.all((await open("resp", REDIS_CLIENTS)).map((socket) =>
      new Promise<number>((resolve) => {
        let replies = "";
        const end = () => resolve(depth - (replies.split("+OK").length - 1));
        socket.on("close", end).on("data", (data) => (replies += data).split("\n").length > depth && end());
        socket.write(requests);
      })
    )),
  );
}

async function watchers({ open, send }: Targets, count: number, bytes: number, doStall: boolean): Promise<number> {
  const sockets = await greeted(await open("http", WATCHERS), "GET /watch HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  return await fanOut(sockets, doStall ? 0 : count * bytes, () => send("http", put(bytes), count));
}

async function subscribers({ open, send }: Targets, count: number, bytes: number, doStall: boolean): Promise<number> {
  const sockets = await greeted(await open("resp", REDIS_CLIENTS), redis("SUBSCRIBE", "c"));
  return await fanOut(
    sockets,
    doStall ? 0 : count * bytes,
    () => send("resp", redis("PUBLISH", "c", value(bytes)), count),
  );
}

async function greeted(sockets: readonly Socket[], request: string): Promise<readonly Socket[]> {
  await Promise.all(sockets.map((socket) => (socket.write(request), once(socket, "data"))));
  return sockets;
}

/** Each client reads `bytes`, or stalls if that is 0. Returns the number of readers that were disconnected. */
async function fanOut(sockets: readonly Socket[], bytes: number, publish: () => Promise<void>): Promise<number> {
  const lost = sockets.map((socket) =>
    new Promise<number>((resolve) => {
      let left = bytes;
      if (bytes === 0) return socket.pause(), resolve(0);
      socket.on("close", () => resolve(1)).on("data", (data) => {
        if ((left -= data.length) <= 0) resolve(0);
        else if (String(data.subarray(-5)) === "0\r\n\r\n") resolve(1); // the end of an HTTP response
      });
    })
  );
  await publish();
  if (bytes === 0) await delay(3_000);
  return sum(await Promise.all(lost));
}

/** Empty if the connection has closed. */
function nextData(socket: Socket): Promise<string> {
  if (socket.destroyed) return Promise.resolve("");
  return new Promise((resolve) => {
    const end = (data?: unknown) => {
      socket.off("data", end).off("close", end);
      resolve(data instanceof Uint8Array ? String(data) : "");
    };
    socket.on("data", end).on("close", end);
  });
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}

export async function measure(load: string, checkout = THIS_CHECKOUT) {
  const cli = `${checkout}/effects/cli.ts`;
  // Compiling the source would leave memory behind.
  await runProcess(Deno.execPath(), ["cache", "-q", cli, `${checkout}/effects/kv/store/sqlite/sqlite_worker.ts`]);
  const peaks = { cpuSeconds: 0, idle: 0, follower: 0, leader: 0, failed: 0 };
  await inFolder(async (folder) => {
    const cluster = new ProcessCluster({
      ...{ nodes: IDS.length, folder, electionMs: 5_000, heartbeatMs: 100 },
      program: [Deno.execPath(), "run", "-qA", "--config", `${checkout}/deno.json`, cli, "serve"],
      flags: ["--memory-mib", `${BUDGET_MIB}`, "--timeout-ms", "60000"],
    });
    const sockets: Socket[] = [];
    async function dial(id: number, port: "resp" | "http"): Promise<Socket> {
      const socket = connect(Number(cluster.locationOf(id)[port].split(":")[1]), "127.0.0.1").on("error", () => {});
      sockets.push(socket.setTimeout(30_000, () => socket.destroy()));
      await once(socket, "connect");
      return socket;
    }
    // The test command hides /proc from this process.
    const inProc = (id: number, command: string) =>
      runProcess("sh", ["-c", `cd /proc/${some(cluster.process(id)).pid} && ${command}`]);
    const peakOf = async (id: number) =>
      Math.ceil(parseInt((await inProc(id, "grep VmHWM status")).stdout.slice(6)) / 1024);
    const cpuOf = async (id: number) => Number((await inProc(id, "awk '{ print $14 + $15 }' stat")).stdout) / 100;
    try {
      right(await cluster.startAll());
      const leader: number = await waitFor("a leader", async () => {
        const status = await (await fetch(`http://${cluster.locationOf(1).http}/status`)).json();
        return status.lead ?? status.leader ?? false;
      });
      const follower = leader % IDS.length + 1;
      for (const id of IDS) await inProc(id, "echo 5 > clear_refs"); // the peak of the start does not count
      const [idle, cpuBefore] = [await peakOf(follower), await cpuOf(follower)];
      const failed = await LOADS[load]({
        async open(port, count) {
          const opened = [];
          for (let i = 0; i < count; i++) opened.push(await dial(follower, port));
          return opened;
        },
        async send(port, request, count) {
          const socket = await dial(leader, port);
          for (let i = 0; i < count; i++) {
            socket.write(request);
            assertMatch(await nextData(socket), /^(HTTP\/1.1 2|:)/);
          }
        },
      });
      assertEquals(cluster.unexpectedExits(), []);
      Object.assign(peaks, {
        cpuSeconds: await cpuOf(follower) - cpuBefore,
        idle,
        follower: await peakOf(follower),
        leader: await peakOf(leader),
        failed,
      });
    } finally {
      await Promise.all(
        sockets.filter(({ closed }) => !closed).map((socket) =>
          new Promise((done) => socket.once("close", done).destroy())
        ),
      );
      await cluster.close();
    }
  });
  return peaks;
}

if (import.meta.main) {
  const [checkout, ...loads] = Deno.args;
  for (const load of loads.length > 0 ? loads : Object.keys(LOADS)) {
    console.log(load, JSON.stringify(await measure(load, checkout)));
  }
}
