/** Every released value, option, task, route, metric and Redis command still exists. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { RespClient } from "../../effects/testing/processes/resp_client.ts";
import { systemClock } from "../../mod.ts";
import npmPackage from "../../package.json" with { type: "json" };
import { right } from "../support/either.ts";
import { inWorld, leaderOf } from "../cli/cluster/world.ts";
import { landingTest } from "../support/tiers.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { firstExports, names } from "./released_names.ts";

const ROOT = new URL("../../", import.meta.url);
const test = testsThatNeed("read");

interface Project {
  readonly exports: Record<string, string>;
  readonly tasks: Record<string, unknown>;
}

landingTest("the exported values", async () => {
  const found: string[] = [];
  for (const [entry, file] of Object.entries((await project()).exports)) {
    for (const [name, value] of Object.entries(await import(new URL(file, ROOT).href))) {
      found.push(`${entry} ${name}${typeof value === "function" ? "()" : ""}`);
    }
  }
  await assertNoneMissing("values", found);
  assertEquals((await firstExports("function", "class")).filter((name) => !found.includes(`${name}()`)), []);
  const all = found.map((name) => name.replace("()", ""));
  assertEquals((await firstExports("variable")).filter((name) => !all.includes(name)), []);
});

test("the entry points and programs of the npm package", () =>
  assertNoneMissing("package", [
    ...Object.keys(npmPackage.exports).map((name) => `entry ${name}`),
    ...Object.keys(npmPackage.bin).map((name) => `program ${name}`),
  ]));

test("the options of every command", async () => {
  const found: string[] = [];
  for (const command of new Set((await names("commands")).map((line) => line.split(" ")[0]))) {
    const output = new CapturedOutput();
    await main([command, "--help"], output);
    const options = output.lines.join("\n").matchAll(/(?:^|[ ,])(--?[a-z][a-z-]*)/gm);
    found.push(...Array.from(options, ([, option]) => `${command} ${option}`));
  }
  await assertNoneMissing("commands", found);
});

test("the tasks", async () => await assertNoneMissing("tasks", Object.keys((await project()).tasks)));

landingTest(
  "the HTTP routes, the metrics and the Redis commands",
  inWorld(async (world) => {
    const server = await leaderOf([await world.start({ id: "1", cluster: world.cluster(1), store: "memory" })]);
    const [resp, http] = [server.resp, server.http].map(O.getOrElse(() => "nowhere"));

    const client = right(await RespClient.connect(resp, systemClock));
    const commands: string[] = [];
    for (const name of await names("redis")) {
      const [command, subcommand] = name.split(" ");
      const question = subcommand === undefined ? ["COMMAND", "INFO", command] : [command, "HELP"];
      const reply = JSON.stringify(await client.ask(question, 100_000)).toLowerCase();
      if (new RegExp(`"${subcommand ?? command}[" ]`).test(reply)) commands.push(name);
    }
    await client.close();
    await assertNoneMissing("redis", commands);

    await fetch(`http://${http}/raw/default/a`, { method: "PUT", body: "1" });
    const routes: string[] = [];
    for (const route of await names("routes")) {
      const [method, path] = route.split(" ");
      const response = await fetch(`http://${http}${path}`, { method });
      const endless = response.headers.get("content-type") === "text/event-stream";
      const text = endless ? "" : await response.text();
      if (endless) await response.body?.cancel();
      if (response.status !== 405 && !text.includes("Cannot find the path")) routes.push(route);
    }
    await assertNoneMissing("routes", routes);

    const metrics = await (await fetch(`http://${http}/metrics`)).text();
    await assertNoneMissing("metrics", Array.from(metrics.matchAll(/^# TYPE (.+)/gm), ([, metric]) => metric));
  }),
);

async function project(): Promise<Project> {
  return JSON.parse(await Deno.readTextFile(new URL("deno.json", ROOT)));
}

async function assertNoneMissing(list: string, found: readonly string[]): Promise<void> {
  const known = new Set(found);
  assertEquals((await names(list)).filter((name) => !known.has(name)), [], `missing in ${list}`);
}
