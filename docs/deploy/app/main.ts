// A program for containers without volumes: every process counts visits, and one of them runs a job.
import { setTimeout as delay } from "node:timers/promises";
import { replicate } from "@raftfold/raftfold";

const secrets = Deno.env.get("SECRETS_DIR");

const store = await replicate(
  {
    cluster: [`${Deno.env.get("PEERS")}:7001`], // one name for all processes
    expect: 3,
    ephemeralMember: true,
    closeOnSignal: true,
    listen: "0.0.0.0:7001",
    dataDir: Deno.env.get("DATA_DIR"),
    tls: { ca: `${secrets}/ca.pem`, cert: `${secrets}/cert.pem`, key: `${secrets}/key.pem` },
    monitor: { listen: "0.0.0.0:8080", token: { file: `${secrets}/token` } },
  },
  (counts, name: "visits" | "ticks") => ({ ...counts, [name]: counts[name] + 1 }),
  { visits: 0, ticks: 0 },
  async (signal, fence, own) => {
    for (;; await delay(100, null, { signal })) {
      console.log(JSON.stringify({ ...await own.dispatch("ticks"), fence, at: Date.now() }));
    }
  },
);

const server = Deno.serve(
  { port: 8000, onError: (error) => new Response(`${error}`, { status: 503 }) },
  async () => Response.json(await store.dispatch("visits")),
);
await store.stopped;
await server.shutdown();
