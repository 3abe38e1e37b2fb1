/** Every released export, option, task, route and Redis command still exists. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../../effects/cli/terminal/output.ts";
import { RespClient } from "../../effects/testing/processes/resp_client.ts";
import { systemClock } from "../../mod.ts";
import { right } from "../either.ts";
import { leaderOf, withNodes } from "../cli/cluster/world.ts";
import { longTest } from "../long.ts";
import { testsThatNeed } from "../permissions.ts";

const ROOT = new URL("../../", import.meta.url);
const test = testsThatNeed("read");

interface Project {
  readonly exports: Record<string, string>;
  readonly tasks: Record<string, unknown>;
}

/** The part of what `deno doc --json` writes that names the exports. */
interface Documented {
  readonly nodes: Record<string, {
    readonly symbols: readonly { readonly name: string; readonly declarations: readonly { readonly kind: string }[] }[];
  }>;
}

const ENTRIES = [
  "root",
  "core",
  "effects",
  "kv",
  "sim",
  "explore",
  "invariants",
  "debugger",
  "history",
  "recording",
  "cli",
];

for (const entry of ENTRIES) {
  longTest(`the exports of the entry point ${entry}`, async () => {
    const { exports } = await project();
    const file = exports[entry === "root" ? "." : `./${entry}`];
    const command = new Deno.Command(Deno.execPath(), { args: ["doc", "--json", file], cwd: ROOT, stderr: "null" });
    const { nodes }: Documented = JSON.parse(new TextDecoder().decode((await command.output()).stdout));
    const symbols = Object.values(nodes).flatMap(({ symbols }) => symbols);
    const found = symbols.flatMap(({ declarations, name }) => declarations.map(({ kind }) => `${kind} ${name}`));
    await assertNoneMissing(entry, found);
  });
}

test("the options of every command", async () => {
  const found: string[] = [];
  for (const command of new Set((await names("commands")).map((line) => line.split(" ")[0]))) {
    const output = new CapturedOutput();
    await main([command, "--help"], output);
    const options = output.lines.join("\n").matchAll(/(?:^|[ ,])(--[a-z][a-z-]+)/gm);
    found.push(...Array.from(options, ([, option]) => `${command} ${option}`));
  }
  await assertNoneMissing("commands", found);
});

test("the tasks", async () => await assertNoneMissing("tasks", Object.keys((await project()).tasks)));

Deno.test(withNodes("the paths of HTTP and the commands for Redis clients", async (world) => {
  const server = await leaderOf([await world.start({ id: "1", cluster: world.cluster(1), store: "memory" })]);
  const [resp, http] = [server.resp, server.http].map(O.getOrElse(() => "nowhere"));

  const client = right(await RespClient.connect(resp, systemClock));
  const commands: string[] = [];
  for (const name of await names("redis")) {
    const outcome = await client.ask(["COMMAND", "INFO", name], 10_000);
    if (JSON.stringify(outcome).includes(`"${name}"`)) commands.push(name);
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
}));

async function project(): Promise<Project> {
  return JSON.parse(await Deno.readTextFile(new URL("deno.json", ROOT)));
}

/** The names that must be there. */
async function names(list: string): Promise<readonly string[]> {
  return (await Deno.readTextFile(new URL(`names/${list}.txt`, import.meta.url))).trimEnd().split("\n");
}

async function assertNoneMissing(list: string, found: readonly string[]): Promise<void> {
  const known = new Set(found);
  assertEquals((await names(list)).filter((name) => !known.has(name)), [], `missing in ${list}`);
}
