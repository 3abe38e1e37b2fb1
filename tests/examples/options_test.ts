/** The reference's tables of options have the names and the defaults of the code. */
import { assertEquals } from "@std/assert";
import { ABORT_GRACE_MS } from "../../core/leadership/claim.ts";
import { memoryHostStorage } from "../../effects/host/mod.ts";
import { settingsOf, START_HOST_OPTIONS } from "../../effects/host/shell/settings.ts";
import { jobSettings, START_JOB_OPTIONS } from "../../effects/embedded/jobs/start_job_options.ts";
import { NODE_DEFAULTS, START_NODE_OPTIONS } from "../../effects/runtime/node/contract/option_table.ts";
import { MEMBER_OPTIONS } from "../../effects/embedded/replicate/member_options.ts";
import { completeSettings } from "../../effects/runtime/node/contract/settings.ts";
import { ENTRIES_PER_SNAPSHOT } from "../../effects/embedded/replicate/store_machine.ts";
import { timeoutsOf } from "../../effects/embedded/replicate/store_request.ts";
import { DEFAULT_MAX_SESSIONS, retentionOf, SESSION_LIMITS } from "../../effects/runtime/session/limits.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { ROOT } from "./manual.ts";

const test = testsThatNeed("read");

/** The first table of options on a page, as the stated default of each name. */
function tableOf(page: string): Map<string, string> {
  const text = Deno.readTextFileSync(new URL(`docs/reference/${page}`, ROOT)).replaceAll("\r", "");
  const table = text.split("\n\n").find((block) => /^\| option +\| default /.test(block))!;
  return new Map(
    table.split("\n").slice(2).flatMap((row) => {
      const [, names, stated] = row.split("|");
      return names.match(/[\w.]+/g)!.map((name) => [name, stated.trim()] as const);
    }),
  );
}

function namesIn(table: Map<string, string>): string[] {
  return [...new Set(Array.from(table.keys(), (name) => name.split(".")[0]))].sort();
}

function format(value: unknown): string | undefined {
  if (typeof value === "boolean") return `${value}`;
  if (typeof value !== "number" || !Number.isFinite(value)) return undefined;
  return value > 0 && value % 2 ** 20 === 0 ? `${value / 2 ** 20} MiB` : value.toLocaleString("en-US");
}

/** Compares every default that is a number or a boolean, in the code or on the page. */
function assertDefaults(table: Map<string, string>, defaults: object): void {
  for (const [name, stated] of table) {
    const actual = format(name.split(".").reduce((value, key) => Reflect.get(value ?? {}, key), defaults));
    if (actual !== undefined || /^(\d|true|false)/.test(stated)) assertEquals(stated, actual, name);
  }
}

test("the reference has the options of startHost", () => {
  const table = tableOf("start-host.md");
  assertEquals(namesIn(table), Object.keys(START_HOST_OPTIONS).sort());
  const { id: _, ...defaults } = settingsOf({ id: 1, voters: [1], storage: memoryHostStorage(), send() {} });
  assertDefaults(table, defaults);
});

test("the reference has the options of startNode", () => {
  const table = tableOf("node-options.md");
  assertEquals(namesIn(table), Object.keys(START_NODE_OPTIONS).sort());
  const settings = completeSettings({ memoryBytes: Infinity } as never);
  const sessions = {
    ...SESSION_LIMITS,
    ...retentionOf(undefined, settings.requestTimeoutMs),
    max: DEFAULT_MAX_SESSIONS,
  };
  assertDefaults(table, { ...settings, sessions });
});

test("the reference has the options that replicate adds to those of a node", () => {
  const table = tableOf("replicate.md");
  const known = [...Object.keys(MEMBER_OPTIONS), "migrate"];
  assertEquals(known.filter((name) => !(name in START_NODE_OPTIONS) && !table.has(name)), []);
  assertEquals(namesIn(table).filter((name) => !known.includes(name)), []);
  // The code has no table of its flags' defaults, so only the numbers are compared.
  const numbers = new Map([...table].filter(([, stated]) => /^\d/.test(stated)));
  const defaults = {
    appVersion: NODE_DEFAULTS.appVersion,
    compaction: { entries: ENTRIES_PER_SNAPSHOT },
    jobGraceMs: ABORT_GRACE_MS,
    requestTimeoutMs: timeoutsOf({}).timeoutMs,
  };
  assertEquals(numbers.size, Object.keys(defaults).length);
  assertDefaults(numbers, defaults);
});

test("the reference has the options that startJob adds to those of runOnLeader, and the defaults that it changes", () => {
  const table = tableOf("start-job.md");
  const cluster = { cluster: ["127.0.0.1:7001"], address: "127.0.0.1:7001" };
  const { address: _, ...defaults } = jobSettings(cluster);
  const added = Object.keys(START_JOB_OPTIONS).filter((name) => !(name in MEMBER_OPTIONS));
  assertEquals(namesIn(table), [...added, ...Object.keys(defaults)].sort());
  assertDefaults(table, defaults);
});
