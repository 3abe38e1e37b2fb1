// A SQLite store asks for no permission that it can do without, because Deno would prompt for it on a terminal.
import { assertEquals } from "@std/assert";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

releaseTest("a store needs neither the environment nor the parent of its directory", async () => {
  const parent = tempDirectory();
  const [folder, program, audit] = [`${parent}/kv`, `${parent}/main.ts`, `${parent}/audit.jsonl`];
  Deno.writeTextFileSync(
    program,
    `import { sqliteStore } from "${new URL("../../../effects/kv/mod.ts", import.meta.url)}";
    const store = await sqliteStore({ folder: Deno.args[0] });
    if (store._tag === "Left") throw store.left;
    await store.right.close();`,
  );
  const flags = ["--quiet", `--config=${ROOT}deno.json`, `--allow-read=${ROOT},${folder}`, `--allow-write=${folder}`];
  const env = { DENO_AUDIT_PERMISSIONS: audit };
  const { code, stderr } = await runProcess(Deno.execPath(), ["run", ...flags, program, folder], { env });
  assertEquals({ code, stderr }, { code: 0, stderr: "" });
  const asked = Deno.readTextFileSync(audit).trim().split("\n").map((line) => JSON.parse(line));
  assertEquals(new Set(asked.map(({ permission }) => permission)), new Set(["read", "write"]));
  assertEquals(asked.filter(({ value }) => value === parent || value === `${folder}/..`), []);
});
