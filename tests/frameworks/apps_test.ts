// Real applications with the built npm package. Building it is slow, so a run with few iterations needs `TARBALL`, the
// result of `npm pack`.
import { assertEquals, assertMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { RELEASE, runsReleaseTests, tieredTest } from "../support/tiers.ts";
import { runProcess } from "../support/process.ts";
import { isFullRun } from "../support/times.ts";
import { type App, Fleet, INSTANCES } from "./fleet.ts";
import { install, runIn } from "./install.ts";

const light = { ...RELEASE, ignore: !(isFullRun || runsReleaseTests && Deno.env.has("TARBALL")) };
const heavy = { ...RELEASE, ignore: !isFullRun };

const FORMS: readonly Fleet["form"][] = isFullRun ? ["local", "cluster"] : ["local"];

const bin = (name: string): string[] => ["node", `node_modules/.bin/${name}`];
const JEST = [...bin("jest"), "--runInBand", "--testTimeout=90000", "--cacheDirectory=.jest"];

tieredTest("CommonJS", light, async (t) => {
  const directory = await install("commonjs");
  await t.step("the package works in Jest", async () => void await runIn(directory, JEST));

  const tsc = [...bin("tsc"), "--strict", "--target", "es2022", "--types", "node", "--module"];
  await t.step("`module: commonjs` finds the types", async () => {
    await runIn(directory, [...tsc, "commonjs", "--noEmit", "required.cts"]);
  });

  await t.step("`require` and `import` share their types, and their code if Node can require ES modules", async () => {
    await runIn(directory, [...tsc, "node16", "--skipLibCheck", "imported.mts"]);
    assertEquals(await runIn(directory, ["node", "imported.mjs"]), "one copy");
    assertEquals(await runIn(directory, [Deno.execPath(), "run", "-A", "imported.mjs"]), "one copy");
    assertEquals(await runIn(directory, ["node", "--no-experimental-require-module", "imported.mjs"]), "two copies");
  });
});

tieredTest("a plain HTTP server", heavy, async (t) => {
  const directory = await install("http");
  await t.step("it exits with 1 if the job cannot start", async () => {
    const env = { HOST: "127.0.0.1", JOB: JSON.stringify({ dataDir: "main.js", local: "reports" }), PORT: "0" };
    const { code, stderr } = await runProcess("node", ["main.js"], { cwd: directory, env });
    assertEquals(code, 1, stderr);
    assertMatch(stderr, /cannot run its job/);
  });
  await operate(t, { directory, command: () => ["node", "main.js"] });
});

tieredTest("NestJS", heavy, async (t) => {
  const directory = await install("nest");
  await t.step("its tests pass, and Jest exits", async () => void await runIn(directory, JEST));
  await runIn(directory, ["npm", "run", "build"]);
  await operate(t, { directory, command: () => ["node", "dist/main.js"] });
});

tieredTest("Next.js standalone", heavy, async (t) => {
  const directory = await install("next");
  await t.step("the build does not start the job", async () => {
    await runIn(directory, ["npm", "run", "build"], { DATA_DIR: `${directory}/data` });
    assertEquals(existsSync(`${directory}/data`), false);
  });
  const env = { NEXT_MANUAL_SIG_HANDLE: "true" };
  await operate(t, { directory, env, command: () => ["node", ".next/standalone/server.js"] });
});

tieredTest("PM2 in cluster mode", light, async (t) => {
  const app = { directory: await install("pm2"), command: () => [...bin("pm2-runtime"), "ecosystem.config.js"] };
  for (const form of FORMS) {
    await t.step(`with ${form}, the job survives pm2 reload, a killed worker and pm2 scale`, async () => {
      await using fleet = new Fleet(app, form);
      const pm2 = (instance: number, ...args: string[]): Promise<string> =>
        runIn(app.directory, [...bin("pm2"), ...args], fleet.env(instance));
      await Promise.all((form === "local" ? [0] : INSTANCES).map((one) => fleet.start(one)));
      await fleet.untilFormed();
      const first = await fleet.nextReport();
      await pm2(first.instance, "reload", "app");
      await fleet.untilFormed();
      const second = await fleet.nextReport(first);
      Deno.kill(second.pid, "SIGKILL");
      const { instance } = await fleet.nextReport(second);
      await fleet.untilFormed();
      await pm2(instance, "scale", "app", "1");
      assertMatch(await pm2(instance, "pid", "app"), /^\d+$/);
      await fleet.untilFormed();
      await fleet.nextReport();
      await fleet.untilServing(instance);
    });
  }
  if (isFullRun) await operate(t, app, ["cluster"]);
});

tieredTest("Fastify under node:cluster", heavy, async (t) => {
  const app = { directory: await install("fastify"), threads: 2, command: () => ["node", "main.js"] };
  await t.step("disconnected workers pass the job on", async () => {
    await using fleet = new Fleet(app, "local");
    await fleet.start(0);
    const report = await fleet.nextReport();
    fleet.signal(0, "SIGHUP");
    await fleet.nextReport(report);
  });
  await operate(t, app);
});

tieredTest("deno serve --parallel", light, async (t) => {
  const serve = [Deno.execPath(), "serve", "-A", "--parallel", "--host=127.0.0.1"];
  const command = (port: string): string[] => [...serve, `--port=${port}`, "main.js"];
  const app = { directory: await install("deno"), env: { DENO_JOBS: "3" }, threads: 3, command };
  await operate(t, app);
});

/** Each operation hits the instance that runs the job. */
async function operate(t: Deno.TestContext, app: App, forms = FORMS): Promise<void> {
  for (const form of forms) {
    await t.step(`with ${form}, it serves at once, and survives a reload, a kill and a scale-down`, async () => {
      await using fleet = new Fleet(app, form);
      await fleet.start(0);
      if (form === "cluster") {
        await fleet.stop(0); // the pending start must not keep the process alive
        await fleet.start(0);
        assertEquals(fleet.reports(), []);
      }
      await Promise.all([fleet.start(1), fleet.start(2)]);
      await fleet.untilFormed();
      for (const signal of ["SIGTERM", "SIGKILL"] as const) {
        const report = await fleet.nextReport();
        await fleet.stop(report.instance, signal);
        await fleet.nextReport(report);
        await fleet.start(report.instance);
        await fleet.untilFormed();
      }
      // In a cluster, the survivor has a quorum only if the framework lets the other two finish leaving.
      const report = await fleet.nextReport();
      const survivor = (report.instance + 1) % INSTANCES.length;
      await Promise.all(INSTANCES.filter((one) => one !== survivor).map((one) => fleet.stop(one)));
      assertEquals((await fleet.nextReport(report)).instance, survivor);
      await fleet.untilServing(survivor);
      await fleet.stop(survivor);
    });
  }
}
