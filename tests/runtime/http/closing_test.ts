import { assertEquals } from "@std/assert";
import { linesOf } from "../../support/lines.ts";
import { bundleFor } from "../../examples/bundle.ts";
import { find } from "../../examples/programs.ts";
import { releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { makeAuthority, makeCertificate } from "../transport/certificates.ts";
import type { Served } from "./closing_program.ts";
import { HTTP1_STALLS, HTTP2_STALLS, KV_STALLS, settled, type Stall, type Target } from "./stalled_clients.ts";
import { spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";

/** The permission for a host name must be enough, without one for its IP address. */
const DENO = [Deno.execPath(), "run", "--quiet", "--no-config", "--no-prompt", "--allow-net=localhost"];

const KV_REPLIES = { large: "/raw/default/large", small: ["/raw/default/small", 80] } as const;
const MONITOR_REPLIES = { large: "/backup", small: ["/metrics", 400] } as const;

/** Stalls clients at every server of the program, also before `closeIdle`. Returns how it ends when it is closed. */
async function endOf(runtime: "deno" | "node" | "bun", program: string): Promise<number | "still running"> {
  const authority = makeAuthority("test");
  const served: readonly Served[] = [undefined, { ca: authority.pem, ...makeCertificate(authority, ["localhost"]) }]
    .map((tls) => {
      const [monitor, kv] = freeAddresses(2).map((address) => address.replace("127.0.0.1", "localhost"));
      return { monitor, kv, tls };
    });
  const [command, ...args] = runtime === "deno" ? DENO : [runtime];
  const child = spawnProcess(command, [...args, program, JSON.stringify(served)], {
    stdin: "piped",
    stdout: "piped",
    signal: AbortSignal.timeout(120_000),
  });
  const input = child.stdin.getWriter();
  const lines = linesOf(child.stdout).getReader();
  using clients = new DisposableStack();
  const stall = async (target: Target, stalls: Readonly<Record<string, Stall>>): Promise<void> => {
    for (const [name, stall] of Object.entries({ ...stalls, ...runtime === "deno" && HTTP2_STALLS })) {
      await stall(target).catch((cause) => {
        throw new Error(`Cannot stall ${name} at ${target.address} in ${runtime}.`, { cause });
      });
    }
    await settled(target);
  };
  const stallAtKv = async (): Promise<void> => {
    assertEquals((await lines.read()).value, "ready");
    for (const { kv, tls } of served) {
      await stall({ ...KV_REPLIES, address: kv, ca: tls?.ca, clients }, { ...HTTP1_STALLS, ...KV_STALLS });
    }
  };
  await stallAtKv();
  await input.write(new TextEncoder().encode("\n"));
  await stallAtKv();
  for (const { monitor, tls } of served) {
    await stall({ ...MONITOR_REPLIES, address: monitor, ca: tls?.ca, clients }, HTTP1_STALLS);
  }
  await input.close();
  const { code, signal } = await child.status;
  await lines.cancel();
  return signal === null ? code : "still running";
}

releaseTest(
  "a closed process ends, at whichever stage its HTTP clients have stalled",
  () =>
    inFolder(async (folder) => {
      await bundleFor("deno", folder, "../runtime/http/closing_program.ts");
      await Deno.rename(`${folder}/closing_program.js`, `${folder}/program.mjs`);
      // In parallel, because each process spends most of its time waiting for the clients.
      await Promise.all((["deno", "node", "bun"] as const).map(async (runtime) => {
        if (runtime !== "deno" && await find([runtime]) === undefined) return console.warn(`SKIPPED: ${runtime}`);
        assertEquals(await endOf(runtime, `${folder}/program.mjs`), 0, runtime);
      }));
    }),
);
