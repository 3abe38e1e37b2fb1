// The entry point of the command's bundle. The workers of `simulate` import the same bundle, so that the package does
// not hold the simulator once more.
import { main } from "../effects/cli.ts";
import { bypassProxyForLoopback } from "../effects/cli/proxy.ts";

if (import.meta.main) {
  bypassProxyForLoopback();
  Deno.exit(await main(Deno.args));
} else {
  await import("../effects/testing/sim/batch/seed_worker.ts");
}
