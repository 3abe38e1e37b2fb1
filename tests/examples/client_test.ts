/**
 * The client of a state machine in Node, Bun and a browser.
 *
 * @module
 */
import { assertStringIncludes } from "@std/assert";
import { clientHandler, systemClock } from "../../mod.ts";
import { RELEASE, runsReleaseTests, tieredTest } from "../support/tiers.ts";
import { isGranted } from "../support/permissions.ts";
import { bundleFor } from "./bundle.ts";
import { codec } from "./client.ts";
import { threeCounters } from "./counter.ts";
import { find, run } from "./programs.ts";
import { tempDirectory } from "../support/directory.ts";

const GRANTED = runsReleaseTests && isGranted("read", "write", "run", "env", "net");
const BROWSER = ["--headless", "--no-sandbox", "--disable-gpu", "--virtual-time-budget=20000", "--dump-dom"];
const PROGRAMS = { Node: ["node"], Bun: ["bun"], "a browser": ["chromium", "/usr/bin/chromium", "google-chrome"] };

for (const [runtime, names] of Object.entries(PROGRAMS)) {
  const program = GRANTED ? await find(names) : undefined;
  if (GRANTED && program === undefined) {
    console.warn(`SKIPPED: the client in ${runtime}, which is not on this machine.`);
  }
  tieredTest({
    ...RELEASE,
    name: `a client in ${runtime} reaches nodes in Deno`,
    ignore: program === undefined,
    async fn() {
      const folder = tempDirectory();
      await bundleFor("browser", folder, "client.ts");
      const page = serve(async () => {
        const script = await Deno.readTextFile(`${folder}/client.js`);
        return new Response(`<body><script type="module">${script}</script>`, {
          headers: { "content-type": "text/html" },
        });
      });
      const nodes = await threeCounters();
      const servers = nodes.map((node) =>
        serve(clientHandler(node, { codec, token: "secret", origins: [urlOf(page)] }))
      );
      try {
        const urls = servers.map(urlOf);
        const inBrowser = [...BROWSER, `--user-data-dir=${folder}`, `${urlOf(page)}/?node=${urls.join("&node=")}`];
        const outcome = await run(
          program ?? "",
          runtime === "a browser" ? inBrowser : [`${folder}/client.js`, ...urls],
        );
        assertStringIncludes(outcome, "[2,2]");
      } finally {
        await Promise.all([page, ...servers].map((server) => server.shutdown()));
        await Promise.all(nodes.map((node) => node.close()));
        // Drain the timers of in-flight messages, which the sanitizer would report.
        await new Promise<void>((resolve) => systemClock.after(20, resolve));
      }
    },
  });
}

function serve(handler: (request: Request, info: unknown) => Promise<Response>): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, handler);
}

function urlOf({ addr }: Deno.HttpServer<Deno.NetAddr>): string {
  return `http://127.0.0.1:${addr.port}`;
}
