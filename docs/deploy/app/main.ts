// A program for containers without volumes: every process counts visits, and one of them runs a job.
import { setTimeout as delay } from "node:timers/promises";
import { replicate } from "@raftfold/raftfold";

const appVersion = 0;
const secrets = Deno.env.get("SECRETS_DIR");
// "[::]" accepts IPv4 too, but a host may have IPv6 disabled.
const host = Deno.networkInterfaces().some(({ family }) => family === "IPv6") ? "[::]" : "0.0.0.0";

const store = await replicate(
  {
    cluster: [`${Deno.env.get("PEERS")}:7001`], // one name for all processes
    expect: 3,
    ephemeralMember: true,
    closeOnSignal: true,
    appVersion,
    listen: `${host}:7001`,
    dataDir: Deno.env.get("DATA_DIR"),
    tls: { ca: `${secrets}/ca.pem`, cert: `${secrets}/cert.pem`, key: `${secrets}/key.pem` },
    monitor: { listen: `${host}:8080`, token: { file: `${secrets}/token` } },
  },
  (counts, name: "visits" | "ticks") => ({ ...counts, [name]: counts[name] + 1 }),
  { visits: 0, ticks: 0 },
  async (signal, fence, own) => {
    for (;; await delay(100, null, { signal })) {
      console.log(JSON.stringify({ ...await own.dispatch("ticks"), fence, at: Date.now() }));
    }
  },
);

// Each new process takes the job over once, so that a job that crashes its process stops the rollout at the first pod.
const trial = setInterval(() => {
  const { id, leader, members } = store.node.status();
  if (!leader || !members.some((one) => one.id === id && one.part === "voter")) return;
  clearInterval(trial);
  const canWrite = members.every((one) => (one.appVersion ?? appVersion) >= appVersion);
  if (canWrite) void store.node.transferLeadership(id);
}, 5_000);

// While `appVersion` rises, only old processes can write. A new one therefore forwards each write to an old leader.
async function visit(): Promise<Response> {
  const { leader, members } = store.node.status();
  const leaderVersion = members.find(({ id }) => id === leader?.id)?.appVersion ?? appVersion;
  if (leader?.address && leaderVersion < appVersion) return fetch(`http://${leader.address.replace(/\d+$/, "8000")}`);
  return Response.json(await store.dispatch("visits"));
}

const server = Deno.serve(
  { hostname: host, port: 8000, onError: (error) => new Response(`${error}`, { status: 503 }) },
  visit,
);
await store.stopped;
clearInterval(trial);
await server.shutdown();
