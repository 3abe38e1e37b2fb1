// Installs the applications of `apps/` as a user would: from npm, and from the tarball of the built package.
import { assertEquals } from "@std/assert";
import { cpSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import project from "../../deno.json" with { type: "json" };
import { sharedDirectory, tempDirectory } from "../support/directory.ts";
import { runProcess } from "../support/process.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
export const APPS = `${ROOT}tests/frameworks/apps`;

/** Turns off telemetry and update checks. */
export const QUIET: Readonly<Record<string, string>> = {
  NEXT_TELEMETRY_DISABLED: "1",
  PM2_DISABLE_VERSION_CHECK: "1",
  PM2_DISCRETE_MODE: "1", // skips the version check of the first start
  PM2_NO_INTERACTION: "1",
  npm_config_audit: "false",
  npm_config_fund: "false",
  npm_config_update_notifier: "false",
};

let tarball: string | undefined;

/** Returns the directory of the installed application, whose job takes the options in `$JOB` in place of `local`. */
export async function install(name: string): Promise<string> {
  tarball ??= Deno.env.get("TARBALL") ?? await pack();
  const directory = tempDirectory();
  cpSync(`${APPS}/${name}`, directory, { recursive: true });
  cpSync(`${APPS}/report.cjs`, `${directory}/report.cjs`);
  for (const path of listSources(directory)) {
    const options = `...JSON.parse(process.env.JOB ?? '{ "local": "reports" }')`;
    Deno.writeTextFileSync(path, Deno.readTextFileSync(path).replace('local: "reports"', options));
  }
  // The date pins the indirect dependencies.
  const flags = ["--ignore-scripts", "--prefer-offline", `--before=${project.minimumDependencyAge}`];
  await runIn(directory, ["npm", "install", ...flags, tarball]);
  return directory;
}

/** The paths of the JavaScript and TypeScript files below `directory`. */
export function listSources(directory: string): string[] {
  const paths = readdirSync(directory, { recursive: true }).map((name) => `${directory}/${name}`);
  return paths.filter((path) => /\.[cm]?[jt]s$/.test(path));
}

/** Runs a command that must succeed, and returns its standard output. */
export async function runIn(cwd: string, words: readonly string[], env: Record<string, string> = {}): Promise<string> {
  const { code, stderr, stdout } = await runProcess(words[0], words.slice(1), { cwd, env: { ...QUIET, ...env } });
  assertEquals(code, 0, `${words.join(" ")}\n${stdout}${stderr}`);
  return stdout.trim();
}

/** Builds in a copy, because another test may be building in the checkout. */
export async function pack(): Promise<string> {
  const copy = sharedDirectory();
  const names = readdirSync(ROOT).filter((name) => ![".git", "coverage", "dist"].includes(name));
  for (const name of names) cpSync(`${ROOT}${name}`, `${copy}/${name}`, { recursive: true });
  await runIn(copy, ["npm", "pack"]);
  return `${copy}/raftfold-raftfold-${project.version}.tgz`;
}
