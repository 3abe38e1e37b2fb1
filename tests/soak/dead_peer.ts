// Measures what a dead peer costs the two survivors, with default timers, beside a healthy cluster.
import { exitWithUsage, readArguments } from "./arguments.ts";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { bundle } from "../../effects/debugger/viewer/bundle.ts";
import { reserveAddresses } from "../tools/processes/ports.ts";
import { credentials } from "./launch.ts";

const HELP = `Usage: deno run -A tests/soak/dead_peer.ts deno|node|bun plain|tls MINUTES

Starts two idle clusters of three processes, and kills a follower of one. Every minute, prints a line of JSON with each
process's resident memory and its CPU time so far.

Example:
  deno run -A tests/soak/dead_peer.ts deno tls 30`;

const { positionals } = readArguments({}, HELP);
const [runtime, transport, minutes] = positionals;
if (!/^(deno|node|bun) (plain|tls) \d+$/.test(positionals.join(" "))) {
  exitWithUsage("Name a runtime, a transport and a number of minutes.", HELP);
}

const root = await Deno.makeTempDir({ prefix: "raftfold-dead-peer-" });
await Deno.writeTextFile(`${root}/member.mjs`, await bundle(new URL("./", import.meta.url), "idle_member.ts"));
for (const [name, pem] of Object.entries(credentials("own"))) await Deno.writeTextFile(`${root}/${name}.pem`, pem);

function startCluster(): ChildProcess[] {
  const { addresses: cluster } = reserveAddresses(3);
  const tls = transport === "tls" ? { ca: "ca.pem", cert: "cert.pem", key: "key.pem" } : undefined;
  const [program, ...flags] = runtime === "deno" ? [Deno.execPath(), "run", "-A"] : [runtime];
  return cluster.map((address) =>
    spawn(program, [...flags, "member.mjs", JSON.stringify({ address, cluster, tls })], {
      cwd: root,
      stdio: ["pipe", "pipe", "inherit"],
    })
  );
}

function usageOf(members: readonly ChildProcess[]): Promise<readonly { readonly isLeader: boolean }[]> {
  return Promise.all(members.map(async ({ stdin, stdout }) => {
    stdin!.write("\n");
    return JSON.parse(String(await once(stdout!, "data", { signal: AbortSignal.timeout(300_000) })));
  }));
}

const [healthy, survivors] = [startCluster(), startCluster()];
try {
  await usageOf(healthy);
  survivors.splice((await usageOf(survivors)).findIndex(({ isLeader }) => !isLeader), 1)[0].kill("SIGKILL");
  for (let minute = 0; minute <= Number(minutes); minute++) {
    if (minute > 0) await delay(60_000);
    console.log(JSON.stringify({ minute, healthy: await usageOf(healthy), survivors: await usageOf(survivors) }));
  }
} finally {
  for (const member of [...healthy, ...survivors]) member.kill("SIGKILL");
  await Deno.remove(root, { recursive: true });
}
