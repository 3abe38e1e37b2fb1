/**
 * Runs the reducer in Deno, Node, Bun and a browser. A missing runtime is skipped with a warning, and only long runs
 * use the browser. Install them with `npm install bun` and `apt-get install chromium`.
 *
 * @module
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { LANDING, runsLongTests, tieredTest } from "../support/tiers.ts";
import { bundle } from "./bundle.ts";
import { find, run } from "./programs.ts";
import { type Outcome, replicate } from "./three_nodes.ts";
import { tempDirectory } from "../support/directory.ts";

const EXPECTED: Outcome = {
  leaders: [1, 1, 1],
  commits: [2, 2, 2],
  applied: [["hello"], ["hello"], ["hello"]],
};

const PROGRAMS = {
  Node: runsLongTests ? await find(["node"]) : undefined,
  Bun: runsLongTests ? await find(["bun"]) : undefined,
  "a browser": runsLongTests ? await find(["chromium", "/usr/bin/chromium", "google-chrome"]) : undefined,
};

Deno.test("three nodes replicate an entry in Deno", () => {
  assertEquals(replicate("hello"), EXPECTED);
});

example("Node", async (program, folder) => {
  assertEquals(JSON.parse(await run(program, [`${folder}/print.js`])), EXPECTED);
});

example("Bun", async (program, folder) => {
  assertEquals(JSON.parse(await run(program, [`${folder}/print.js`])), EXPECTED);
});

example("a browser", async (program, folder) => {
  const server = serve(folder);
  try {
    const options = ["--headless", "--no-sandbox", "--disable-gpu", `--user-data-dir=${folder}/profile`];
    const page = await run(program, [...options, "--dump-dom", `http://localhost:${server.addr.port}/page.html`]);
    assertStringIncludes(page, JSON.stringify(EXPECTED));
  } finally {
    await server.shutdown();
  }
});

type Runtime = keyof typeof PROGRAMS;

function example(runtime: Runtime, test: (program: string, folder: string) => Promise<void>): void {
  const program = PROGRAMS[runtime];
  if (runsLongTests && program === undefined) {
    console.warn(`SKIPPED: the example in ${runtime}, because there is none on this machine.`);
  }
  tieredTest({
    ...LANDING,
    name: `three nodes replicate an entry in ${runtime}`,
    ignore: program === undefined,
    async fn() {
      const folder = tempDirectory();
      await bundle(folder);
      await test(program ?? "", folder);
    },
  });
}

// Browsers load modules only from a server.
function serve(folder: string): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve({ hostname: "localhost", port: 0, onListen: () => {} }, async (request) => {
    const name = new URL(request.url).pathname.slice(1);
    if (name !== "page.html" && name !== "page.js") return new Response(null, { status: 404 });
    const type = name.endsWith(".html") ? "text/html" : "text/javascript";
    return new Response(await Deno.readFile(`${folder}/${name}`), { headers: { "content-type": type } });
  });
}
