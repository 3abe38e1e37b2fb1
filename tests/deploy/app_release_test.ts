// Follows the container guide with real processes, TLS and load.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { landingTest, runsReleaseTests } from "../support/tiers.ts";
import { tempDirectory } from "../support/directory.ts";
import { runProcess } from "../support/process.ts";
import { isFullRun } from "../support/times.ts";
import { APP, CURRENT, Platform, ROOT } from "./platform.ts";

const hasNamespaces = runsReleaseTests && Deno.build.os === "linux" && Deno.uid() === 0;
const inFullRun = { ignore: !hasNamespaces || !isFullRun };

Deno.test(
  "the guide rolls back a release that crashes after its rollout, on IPv6",
  { ignore: !hasNamespaces },
  async () => {
    const steps = /^kubectl set image pods .*\nkubectl wait --for=condition=Ready .*\nkubectl rollout undo /m;
    assertMatch(Deno.readTextFileSync(`${ROOT}/docs/guides/containers.md`), steps);
    await using platform = new Platform("IPv6");
    const crash = `import { existsSync } from "node:fs";
    setInterval(() => existsSync("broken") && Deno.exit(1), 5);`;
    await platform.create(platform.image((source) => crash + source));
    await platform.until("ticks and visits", () => platform.ticks.length > 0 && platform.visits.length > 20);
    Deno.writeTextFileSync(`${platform.directory}/broken`, "");
    await platform.until("every pod to crash twice", () => platform.pods.every(({ crashes }) => crashes >= 2));
    await platform.setImage(CURRENT);
    await platform.deploy(CURRENT);
    await platform.finish();
  },
);

Deno.test("a release that crashes 8 s after it is ready replaces no pod, and is undone", inFullRun, async () => {
  await using platform = new Platform();
  await platform.create(CURRENT);
  const crash = `const isReady = () => fetch("http://127.0.0.1:8080/ready").then(({ ok }) => ok);
    void (async () => {
      while (!await isReady()) await delay(100);
      setTimeout(() => Deno.exit(1), 8_000);
    })();`;
  const pod = await platform.start(platform.image((source) => source.replace("const server", `${crash}\n$&`)));
  for (let life = 0; life < 3; life++) assertEquals(await platform.becomesAvailable(pod), false);
  await platform.terminate(pod);
  await platform.untilMembers(3);
  await platform.finish();
});

Deno.test("a release whose job crashes its process at once replaces no pod", inFullRun, async () => {
  await using platform = new Platform();
  await platform.create(CURRENT);
  const pod = await platform.start(platform.image((source) => source.replace("own) => {", "$& Deno.exit(1);")));
  for (let life = 0; life < 2; life++) assertEquals(await platform.becomesAvailable(pod), false);
  await platform.terminate(pod);
  await platform.untilMembers(3);
  await platform.finish();
});

Deno.test("the two deploys of the frameworks guide introduce raftfold", inFullRun, async () => {
  await using platform = new Platform();
  const plain = platform.image(() => 'Deno.serve({ port: 8000 }, () => new Response("Hello"));');
  const withJob = { ...CURRENT, main: `${ROOT}/tests/frameworks/apps/cluster/main.js` };
  const startWithOwnProbe = async (image: typeof CURRENT): Promise<void> => {
    const { name } = await platform.start(image);
    await platform.until(`${name} to serve`, async () => await platform.curl(`${name}:8000`) === "Hello");
  };
  await platform.prepare();
  for (let i = 0; i < 3; i++) await startWithOwnProbe(plain);
  for (const old of platform.pods) {
    await startWithOwnProbe(withJob);
    for (const { name } of platform.pods) assertEquals(await platform.curl(`${name}:8080/ready`), "");
    assertEquals(platform.ticks, []);
    await platform.terminate(old);
  }
  for (const pod of platform.pods) await platform.untilReady(pod);
  await platform.until("the job to run", () => platform.ticks.length > 0);

  const [first] = platform.ticks;
  await platform.deploy(withJob);
  await platform.until("the job to move", () => platform.ticks.some(({ fence }) => fence > first.fence));
});

Deno.test("a new pod accepts writes while appVersion rises", inFullRun, async () => {
  await using platform = new Platform();
  await platform.create(CURRENT);
  // A new pod forwards a write only while it knows the leader, so let the founders finish taking the job over.
  await platform.until("the founders to settle", () => platform.ticks.length > 70);
  const next = platform.image((source) => source.replace("appVersion = 0", "appVersion = 1"));
  for (const old of platform.pods) {
    await platform.serveWhenReady(await platform.start(next));
    for (const { name } of platform.pods) assertStringIncludes(await platform.curl(`${name}:8000`), '"visits"');
    assertEquals(await platform.terminate(old), 0);
  }
  await platform.finish();
});

Deno.test("scaling up and then down to 3 loses nothing", inFullRun, async () => {
  // The manifest requests a quarter of a core for each pod.
  const replicas = Number(Deno.env.get("REPLICAS") ?? Math.min(20, 4 * navigator.hardwareConcurrency));
  await using platform = new Platform();
  await platform.create(CURRENT);
  await platform.scaleUp(CURRENT, replicas);
  // The oldest pods go, so the leader is among them.
  const leavers = platform.pods.slice(0, -3);
  for (const pod of platform.pods.slice(-3)) await platform.serveWhenReady(pod);
  const began = Date.now();
  assertEquals(await Promise.all(leavers.map((pod) => platform.terminate(pod))), leavers.map(() => 0));
  await platform.untilMembers(3);
  console.log(`Scaling from ${replicas} to 3 took ${Date.now() - began} ms.`);
  await platform.finish();
});

/** Runs the Compose script with a stand-in for `docker`, whose `up` exits with `upCode`. Returns what it was asked. */
async function rollOut(upCode: number, inspect = "echo healthy"): Promise<{ code: number; calls: string[] }> {
  const directory = tempDirectory();
  const docker = `#!/bin/sh
      case $2 in ps) echo a b ;; --format) ${inspect} ;; *) echo "$*" >>calls ;; esac
      [ $2 != up ] || exit ${upCode}`;
  await Deno.writeTextFile(`${directory}/sleep`, '#!/bin/sh\necho "sleep $1" >>calls', { mode: 0o755 });
  await Deno.writeTextFile(`${directory}/docker`, docker, { mode: 0o755 });
  const options = {
    cwd: directory,
    env: { PATH: `${directory}:/usr/bin:/bin` },
  };
  const { code } = await runProcess("/bin/sh", [`${APP}/rollout.sh`, "web", "2"], options);
  const calls = (await Deno.readTextFile(`${directory}/calls`)).trim().split("\n");
  return { code, calls: calls.map((call) => call.replace(/compose up .*--no-recreate --wait .*(web=\d) web/, "$1")) };
}

if (Deno.build.os !== "windows") {
  landingTest("the Compose script stops an old container only after a new one has been healthy for 30 s", async () => {
    const replace = (old: string) => ["web=3", "sleep 30", `stop ${old}`, `rm --volumes ${old}`];
    assertEquals(await rollOut(0), { code: 0, calls: [...replace("a"), ...replace("b"), "web=2"] });
    assertEquals(await rollOut(0, "echo restarted as $$"), { code: 1, calls: ["web=3", "sleep 30"] });
    assertEquals(await rollOut(1), { code: 1, calls: ["web=3"] });
  });
}
