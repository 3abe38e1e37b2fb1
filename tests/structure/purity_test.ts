// `deno task check` can fail: every kind of impurity, put into a tiny core, is reported by the right check for the
// right reason, and by no other check.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { landingTest } from "../support/tiers.ts";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";

/** A minimal pure project. `mod.ts` contains near misses of the banned patterns. */
const PURE = {
  "core/mod.ts": `
    import * as O from "fp-ts/lib/Option.js";
    import { pipe } from "fp-ts/lib/function.js";
    import type { Vote } from "./vote.ts";

    /** Members may be called like what is banned. */
    export const CLOCK = { fetch: 1, performance: 2, Date: 3 } as const;

    /** The rest of Math is pure. */
    export function later(vote: Vote): O.Option<number> {
      return pipe(vote.vote, O.map((id) => Math.max(id, CLOCK.fetch, CLOCK.performance, CLOCK.Date)));
    }
  `,
  "core/vote.ts": `
    import type { Option } from "fp-ts/lib/Option.js";

    /** A comment may say: import { later } from "./mod.ts"; */
    export interface Vote {
      readonly vote: Option<number>;
    }
  `,
  "effects/mod.ts": `export type A = 1;`,
  "effects/base/clock.ts": `export type { Vote } from "../../core/vote.ts";`,
  "effects/embedded/mod.ts": "export {};",
  "effects/archive/mod.ts": "export {};",
  "effects/history/mod.ts": "export {};",
  "effects/recorder/mod.ts": "export {};",
  "effects/logs/mod.ts": "export {};",
  "effects/checks/mod.ts": "export {};",
  "effects/recording/mod.ts": "export {};",
  "effects/describe/sentence.ts": "export {};",
  "effects/wire/frame.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/machine/replica.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/runtime/start_node.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/kv/store.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/debugger/mod.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/json/values.ts": `export type { Vote } from "../base/clock.ts";`,
  "effects/host/codecs.ts": `export type { Vote } from "../json/values.ts";`,
  "effects/testing/trial.ts": `export type { Vote } from "../debugger/mod.ts";`,
  "effects/cli/command.tsx": `export type { Vote } from "../testing/trial.ts";`,
};

/** Code to prepend to `core/mod.ts`, and the message expected from each failing check. */
interface Violation {
  readonly code: string;
  readonly files?: Record<string, string>;
  readonly says: Record<string, string>;
}

const violations: Record<string, Violation> = {
  // The compiler refuses these; the linter knows them too, in case a declaration made them compile.
  "Deno": ambient("Deno", "export const a = Deno.cwd();"),
  "console": ambient("console", "console.log(1);"),
  "setTimeout": ambient("setTimeout", "setTimeout(later, 1);"),
  "fetch": ambient("fetch", `export const a = fetch("http://localhost");`),
  "performance": ambient("performance", "export const a = performance.now();"),
  "crypto": ambient("crypto", "export const a = crypto.randomUUID();"),

  // These compile.
  "globalThis": linted("no-ambient", "export const a = globalThis;"),
  "eval": linted("no-ambient", `export const a: unknown = eval("1");`),
  "Temporal": linted("no-ambient", "export const a = Temporal.Now.instant();"),
  "the machine's language": linted("no-locale", "export const a = (1234.5).toLocaleString();"),
  "a cache of the module": linted("no-module-state", "export const a = new Map<number, number>();"),
  "Date.now": linted("no-date", "export const a = Date.now();"),
  "new Date": linted("no-date", "export const a = new Date();"),
  "Date as a type": linted("no-date", "export type A = Date;"),
  "Math.random": linted("no-random", "export const a = Math.random();"),
  "Math.random in brackets": linted("no-random", `export const a = Math["random"]();`),
  "Math.random by destructuring": linted("no-random", "export const { random } = Math;"),
  "an import of effects": {
    code: `export * from "../../effects/mod.ts";`,
    says: { linter: "error[purity/imports-stay-inside]", layers: "Cannot import effects/mod.ts" },
  },
  "an import of a type of effects": {
    code: `export type { A } from "../../effects/mod.ts";`,
    says: { linter: "error[purity/imports-stay-inside]", layers: "Cannot import effects/mod.ts" },
  },
  "an import of fp-ts/Random": linted("imports-stay-inside", `import "fp-ts/lib/Random.js";`),
  "a dynamic import": linted("imports-stay-inside", `export const a = import("./vote.ts");`),
  "an import in place": linted("imports-stay-inside", `export type A = import("./vote.ts").Vote;`),
  "a default export": linted("no-default-export", "export default later;"),
  "a default export by renaming": linted("no-default-export", "export { later as default };"),
  "a cast": linted("no-cast", "export const a = 1 as number;"),
  "a cast in angle brackets": linted("no-cast", "export const a = <number> 1;"),
  "a non-null assertion": linted("no-non-null", "export const a = (x?: number): number => x!;"),
  "any": linted("no-any", "export const a: any = 1;"),
  "a variable of the module": linted("no-module-state", "export let a = 1;"),

  "a cycle of imports": {
    code: `export { a } from "./a.ts";`,
    files: {
      "a.ts": `export { b as a } from "./b.ts";`,
      "b.ts": `import { CLOCK } from "./mod.ts"; export const b = () => CLOCK;`,
    },
    says: { cycles: "a.ts → b.ts → mod.ts → a.ts" },
  },
  "a cycle of imports of types": {
    code: `export type { A } from "./a.ts";`,
    files: { "a.ts": `import type { CLOCK } from "./mod.ts"; export type A = typeof CLOCK;` },
    says: { cycles: "a.ts → mod.ts → a.ts" },
  },
  "a file that imports itself": {
    code: `import type { later as me } from "./mod.ts"; export type A = typeof me;`,
    says: { cycles: "mod.ts → mod.ts" },
  },

  "a cycle outside core/": {
    code: "",
    files: { "effects/kv/one.ts": `export * from "./two.ts";`, "effects/kv/two.ts": `export * from "./one.ts";` },
    says: { cycles: "kv/one.ts → kv/two.ts → kv/one.ts" },
  },
  "an import from a layer below": {
    code: "",
    files: { "effects/runtime/a.ts": `export type { Vote } from "../kv/store.ts";` },
    says: { layers: "Cannot import effects/kv/store.ts in effects/runtime/a.ts" },
  },
  "a layer that imports the commands": {
    code: "",
    files: { "effects/testing/a.ts": `export const a = import("../cli/command.tsx");` },
    says: { layers: "Cannot import effects/cli/command.tsx in effects/testing/a.ts" },
  },
  "a type of the debugger in /host": {
    code: "",
    files: { "effects/host/a.ts": `export type { Vote } from "../debugger/mod.ts";` },
    says: { layers: "Cannot import effects/debugger/mod.ts in effects/host/a.ts" },
  },
  "a JSON codec that imports the debugger": {
    code: "",
    files: { "effects/json/a.ts": `export type { Vote } from "../debugger/mod.ts";` },
    says: { layers: "Cannot import effects/debugger/mod.ts in effects/json/a.ts" },
  },
  "a member that imports startJob": {
    code: "",
    files: { "effects/embedded/replicate/a.ts": `export type { A } from "../jobs/b.ts";` },
    says: { layers: "Cannot import effects/embedded/jobs/b.ts in effects/embedded/replicate/a.ts" },
  },
  "an import that bypasses the entry of a room": {
    code: "",
    files: { "effects/cli/a.ts": `export type { A } from "../history/locate.ts";` },
    says: { layers: "other layers import only effects/history/mod.ts" },
  },
  "a timeline that imports a view": {
    code: "",
    files: { "effects/debugger/timeline/a.ts": `export type { A } from "../explain/b.ts";` },
    says: { layers: "Cannot import effects/debugger/explain/b.ts in effects/debugger/timeline/a.ts" },
  },
  "a directory of the debugger that has no place in the order": {
    code: "",
    files: { "effects/debugger/other/a.ts": `export type { A } from "../common/b.ts";` },
    says: { layers: "its directory is not listed" },
  },
  "a layer that imports the entry point": {
    code: "",
    files: { "effects/kv/a.ts": `import type { A } from "../mod.ts"; export type B = A;` },
    says: { layers: "Cannot import effects/mod.ts in effects/kv/a.ts" },
  },

  // Each of these suppresses a check, which the loophole check must report.
  "a silenced file": {
    code: "// deno-lint-ignore-file\nexport const a = Date.now();",
    says: { loopholes: "deno-lint-ignore-file" },
  },
  "a silenced rule": {
    code: "// deno-lint-ignore purity/no-cast\nexport const a = 1 as number;",
    says: { loopholes: "deno-lint-ignore" },
  },
  "a silenced compiler": {
    code: "// @ts-ignore because\nexport const a = Deno.cwd();",
    says: { linter: "purity/no-ambient", loopholes: "@ts-ignore" },
  },
};

/** These violations affect the diagnostics of other files, so each needs its own project. */
const alone: Record<string, Violation> = {
  "an import of node:fs": linted("imports-stay-inside", `import "node:fs";`),
  "a lib of its own": {
    code: `/// <reference lib="dom" />\nexport const a = localStorage;`,
    says: { loopholes: "<reference" },
  },
};

/** The other violations share one project, because a check takes seconds. */
let together: Promise<Checked> | undefined;

for (const [i, [name, violation]] of Object.entries(violations).entries()) {
  landingTest(`deno task check refuses ${name} (${Object.keys(violation.says).join(" and ")})`, async () => {
    together ??= check(Object.assign({ ...PURE }, ...Object.values(violations).map((one, i) => filesOf(one, i))));
    assertFails(await together, violation, filesOf(violation, i));
  });
}

landingTest("deno task check reports nothing for the pure files in the same project", async () => {
  together ??= check(Object.assign({ ...PURE }, ...Object.values(violations).map((one, i) => filesOf(one, i))));
  assertFails(await together, { code: "", says: {} }, PURE);
});

for (const [name, violation] of Object.entries(alone)) {
  landingTest(`deno task check refuses ${name} (${Object.keys(violation.says).join(" and ")})`, async () => {
    const files = filesOf(violation, 0);
    assertFails(await check({ ...PURE, ...files }), violation, files);
  });
}

landingTest("deno task check passes a pure core", async () => {
  const { exitCode, output } = await check(PURE);
  assertEquals(exitCode, 0, output);
});

function ambient(name: string, code: string): Violation {
  return {
    code,
    says: { compiler: `Cannot find name '${name}'`, linter: `error[purity/no-ambient]: Cannot use \`${name}\`` },
  };
}

function linted(rule: string, code: string): Violation {
  return { code, says: { linter: `error[purity/${rule}]` } };
}

/** The files of a violation. Bare file names go into `core/caseN/`. */
function filesOf({ code, files = {} }: Violation, number: number): Record<string, string> {
  const own = Object.entries(files).map((
    [name, text],
  ) => [name.includes("/") ? name : `core/case${number}/${name}`, text]);
  return {
    [`core/case${number}/mod.ts`]: `${code}\n${PURE["core/mod.ts"]}`,
    [`core/case${number}/vote.ts`]: PURE["core/vote.ts"],
    ...Object.fromEntries(own),
  };
}

/** Asserts that exactly the expected checks fail for these files, with the expected messages. */
function assertFails({ exitCode, output }: Checked, { says }: Violation, files: Record<string, string>): void {
  const said = new Map<string, string>();
  for (const block of output.split(/^(?=FAIL|ok)/m)) {
    const check = block.match(/^FAIL +(\w+)/)?.[1];
    if (check === undefined) continue;
    // A problem ends with the line that names its file.
    let problem = "";
    for (const line of block.split("\n")) {
      problem += `${line}\n`;
      const named = line.match(/(?:(?:core|effects)\/|\b(?=(?:case\d+|kv)\/))[\w/]+\.tsx?(?=:\d| →|: )/)?.[0];
      if (named === undefined) continue;
      if (Object.keys(files).some((name) => name.endsWith(named))) said.set(check, (said.get(check) ?? "") + problem);
      problem = "";
    }
  }
  assertEquals([...said.keys()].sort(), Object.keys(says).sort(), output);
  for (const [name, sentence] of Object.entries(says)) {
    assertStringIncludes((said.get(name) ?? "").replaceAll(/case\d+\//g, ""), sentence);
  }
  assertEquals(exitCode, 1);
}

interface Checked {
  readonly exitCode: number;
  readonly output: string;
}

/** Runs the real check on a project of these files, with the real settings of the linter and versions of fp-ts. */
async function check(files: Record<string, string>): Promise<Checked> {
  const folder = tempDirectory();
  const { lint } = JSON.parse(await Deno.readTextFile(new URL("../../deno.json", import.meta.url)));
  await write(`${folder}/deno.json`, JSON.stringify({ importMap: "./import_map.json", lint }));
  await Deno.copyFile(new URL("../../import_map.json", import.meta.url), `${folder}/import_map.json`);
  for (
    const name of [
      "assertions.ts",
      "check.ts",
      "core.deno.json",
      "cycles.ts",
      "habits.ts",
      "plugin.ts",
      "layers.ts",
      "realms.ts",
      "sentences.ts",
    ]
  ) {
    await write(
      `${folder}/tests/structure/${name}`,
      await Deno.readTextFile(new URL(`./${name}`, import.meta.url)),
    );
  }
  for (const [name, text] of Object.entries(files)) await write(`${folder}/${name}`, text);
  const commandLine = ["run", "--no-lock", "--allow-read", "--allow-run", "tests/structure/check.ts"];
  const { code, stdout, stderr } = await runDeno(commandLine, { cwd: folder });
  return { exitCode: code, output: stdout + stderr };
}

async function write(path: string, text: string): Promise<void> {
  await Deno.mkdir(path.slice(0, path.lastIndexOf("/")), { recursive: true });
  await Deno.writeTextFile(path, text);
}
