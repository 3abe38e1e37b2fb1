// The first release with raftfold of an application that runs in containers.
import { startJob } from "@raftfold/raftfold";

const sendReports = (_, fence) => console.log(JSON.stringify({ fence, at: Date.now() }));
const server = Deno.serve({ port: 8000 }, () => new Response("Hello"));

const { DATA_DIR, PEERS, SECRETS_DIR } = process.env;
const job = startJob({
  cluster: [`${PEERS}:7001`], // one DNS name for all machines
  expect: 3,
  ephemeralMember: true,
  listen: "0.0.0.0:7001",
  dataDir: DATA_DIR, // an absolute path
  tls: { ca: `${SECRETS_DIR}/ca.pem`, cert: `${SECRETS_DIR}/cert.pem`, key: `${SECRETS_DIR}/key.pem` },
  monitor: { listen: "0.0.0.0:8080", token: { file: `${SECRETS_DIR}/token` } },
}, sendReports);
job.stopped.catch(() => process.exit(1));

process.once("SIGTERM", () => job.close().then(() => server.shutdown()));
