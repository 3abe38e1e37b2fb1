// Starts a soaked process in one of the runtimes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { bundle } from "../../effects/debugger/viewer/bundle.ts";
import { reserveAddresses } from "../tools/processes/ports.ts";
import type { TlsFiles } from "../../mod.ts";
import { makeAuthority, makeCertificate } from "../runtime/transport/certificates.ts";
import type { Usage } from "./growth.ts";
import type { Setup } from "./world.ts";

/** The compilers are off, because code that is compiled or discarded late would look like a leak or hide one. */
const V8_FLAGS = [
  "--expose-gc",
  "--no-opt",
  "--no-maglev",
  "--no-sparkplug",
  "--no-flush-bytecode",
  "--no-lazy-feedback-allocation",
  "--max-semi-space-size=1",
  "--single-threaded-gc",
];
const ENVIRONMENT = {
  BUN_JSC_useJIT: "0",
  BUN_JSC_forceCodeBlockLiveness: "1",
  NO_PROXY: "*",
  no_proxy: "*",
  NO_COLOR: "1",
  DENO_NO_UPDATE_CHECK: "1",
};

export const RUNTIMES: Readonly<Record<string, readonly string[]>> = {
  deno: [Deno.execPath(), "run", "-A", "--no-config", `--v8-flags=${V8_FLAGS}`],
  node: ["node", ...V8_FLAGS],
  bun: ["bun"],
};

export interface Run extends Pick<Setup, "scenario" | "repetitions"> {
  readonly runtime: string;
  readonly tls: boolean;
}

/** Writes the program to `root`. The result returns a run's samples, or its error output. */
export async function launcher(root: string): Promise<(run: Run) => Promise<Either<string, readonly Usage[]>>> {
  const program = `${root}/subject.mjs`;
  await Deno.writeTextFile(program, await bundle(new URL("./", import.meta.url), "subject.ts"));
  const tls = { own: credentials("own"), foreign: credentials("foreign") };
  return async (run) => {
    const { addresses, release } = reserveAddresses(4);
    using blackHole = Deno.listen({ hostname: "127.0.0.1", port: 0, tcpBacklog: 1 });
    const setup: Setup = {
      ...run,
      addresses,
      directory: await Deno.makeTempDir({ dir: root }),
      blackHole: `127.0.0.1:${blackHole.addr.port}`,
      tls: run.tls ? tls : undefined,
    };
    const { code, stderr, stdout } = await new Deno.Command("sh", {
      args: ["-c", 'ulimit -n 512 && exec "$@"', "sh", ...RUNTIMES[run.runtime], program, JSON.stringify(setup)],
      env: ENVIRONMENT,
    }).output().finally(release);
    const decoder = new TextDecoder();
    return code === 0
      ? E.right(JSON.parse(decoder.decode(stdout)))
      : E.left(`exit code ${code}\n${decoder.decode(stderr)}`);
  };
}

export function credentials(name: string): TlsFiles {
  const authority = makeAuthority(name);
  return { ca: authority.pem, ...makeCertificate(authority, ["member.raftfold"]) };
}
