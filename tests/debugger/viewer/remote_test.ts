/** The viewer works when the package is imported over HTTP, as from a registry. */
import { assertEquals } from "@std/assert";
import { freeAddresses } from "../../support/ports.ts";
import { landingTest } from "../../support/tiers.ts";
import { runDeno } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";

const ROOT = new URL("../../../", import.meta.url);
const TYPES: Readonly<Record<string, string>> = { ts: "text/typescript", js: "text/javascript", css: "text/css" };
const ASSETS: readonly (readonly [path: string, file: string])[] = [
  ["", "page.html"],
  ["page.css", "page.css"],
  ["page.js", "page.js"],
  ["worker.js", "worker.js"],
];

/** Serves this repository during `work`. */
async function serving(work: (origin: string) => Promise<void>): Promise<void> {
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const { pathname } = new URL(request.url);
    const type = TYPES[pathname.split(".").pop() ?? ""] ?? "text/html";
    const body = await Deno.readFile(new URL(`.${pathname}`, ROOT)).catch(() => null);
    return new Response(body, { status: body === null ? 404 : 200, headers: { "content-type": type } });
  });
  try {
    await work(`127.0.0.1:${server.addr.port}`);
  } finally {
    await server.shutdown();
  }
}

/** A program that serves the viewer, asks for its parts, and prints them. */
function program(origin: string, port: number): string {
  return `import { serveViewer } from "http://${origin}/effects/debugger/viewer/server.ts";
const { url, close } = serveViewer({ live: false, port: ${port}, sources: () => Promise.resolve([]) });
const parts = ${JSON.stringify(ASSETS.map(([path]) => path))}.map(async (path) => (await fetch(url + path)).text());
console.log(JSON.stringify(await Promise.all(parts)));
await close();
`;
}

landingTest(
  "a remotely imported viewer serves its assets without net access to their origin",
  () =>
    inFolder((folder) =>
      serving(async (origin) => {
        const [own] = freeAddresses(1);
        await Deno.writeTextFile(`${folder}/main.ts`, program(origin, Number(own.split(":")[1])));
        const commandLine = ["run", "--no-prompt", `--allow-import=${origin}`, `--allow-net=${own}`, "main.ts"];
        const { code, stderr, stdout } = await runDeno(commandLine, {
          cwd: folder,
          env: { DENO_DIR: `${folder}/cache`, NO_COLOR: "1" },
        });
        assertEquals(code, 0, stderr);
        const shipped = await Promise.all(
          ASSETS.map(([, file]) => Deno.readTextFile(new URL(`effects/debugger/viewer/built/${file}`, ROOT))),
        );
        assertEquals(JSON.parse(stdout), shipped);
      })
    ),
);
