// The database's worker thread in a process without free file descriptors.
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { RELEASE, tieredTest } from "../../support/tiers.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";

const from = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);

const PROGRAM = `
  import { kvStateMachine } from ${from("../../../effects/kv/mod.ts")};
  import { apply, set } from ${from("../store/kv_support.ts")};
  import { openSqlite } from ${from("../store/sqlite_support.ts")};
  const store = await openSqlite(Deno.args[0]);
  async function withoutFiles(work) {
    const files = [];
    try {
      for (;;) files.push(Deno.openSync("/dev/null"));
    } catch {
      setTimeout(() => files.forEach((file) => file.close()), 200);
    }
    return await work();
  }
  await apply(kvStateMachine(store), 1, [set("a", "b")]);
  const durable = await withoutFiles(() => store.durability.sync());
  const chunks = await withoutFiles(() => Array.fromAsync(store.snapshot()));
  await store.close();
  console.log("durable at " + durable + ", snapshot of " + chunks.length + " chunk");
`;

tieredTest(
  "the store waits for file descriptors",
  { ...RELEASE, ignore: Deno.build.os === "windows" },
  async () => {
    const folder = tempDirectory();
    await Deno.writeTextFile(`${folder}/main.js`, PROGRAM);
    const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));
    const deno = [Deno.execPath(), "run", "-A", "--config", config, `${folder}/main.js`, `${folder}/store`];
    const { stderr, stdout } = await runProcess("sh", ["-c", 'ulimit -n 128; exec "$@"', "sh", ...deno]);
    assertEquals(stdout, "durable at 1, snapshot of 1 chunk\n", stderr);
  },
);
