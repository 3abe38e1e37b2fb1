// The launcher of `deno task test`, against loopback registries.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { createHash } from "node:crypto";
import { tempDirectory } from "../support/directory.ts";
import { type ProcessResult, runDeno } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { PINNED_MODULES } from "../deps/real_std.ts";

const ROOT = new URL("../../", import.meta.url);
/** Like the real package, it knows the option `ignore`, but no tiers. */
const MODULE = `console.log("loaded from the registry");
  export const it = (name, ...args) => Deno.test({ name, ignore: args[0].ignore, fn: args.at(-1) });
  export const describe = it;`;

/** Serves every pinned package, with one module that announces itself. */
function answer({ url }: Request): Response {
  if (url.endsWith(".ts")) return new Response(MODULE);
  const checksum = `sha256-${createHash("sha256").update(MODULE).digest("hex")}`;
  return Response.json({
    versions: Object.fromEntries(PINNED_MODULES.map((name) => [/\d[\d.]+/.exec(name)?.[0], {}])),
    exports: { ".": "./mod.ts", "./bdd": "./mod.ts", "./mock": "./mod.ts" },
    manifest: { "/mod.ts": { size: MODULE.length, checksum } },
  });
}

const refuse = (): Response => new Response(null, { status: 403 });

async function launch(handler: Deno.ServeHandler, choice: string, ...args: readonly string[]): Promise<ProcessResult> {
  await using registry = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
  const env = {
    JSR_URL: `http://127.0.0.1:${registry.addr.port}/`,
    DENO_DIR: tempDirectory(),
    RAFTFOLD_STD: choice,
    RAFTFOLD_LONG: "",
    NO_COLOR: "1",
  };
  const command = ["run", "-A", "tests/deps/run_tests.ts", "--no-check", "tests/std/sample.ts", ...args];
  return await runDeno(command, { cwd: ROOT, env });
}

landingTest("the launcher uses the real @std if JSR answers, unless the stand-ins are forced", async () => {
  for (
    const [handler, choice, isReal] of [[answer, "", true], [answer, "stand-ins", false], [refuse, "", false]] as const
  ) {
    const { code, stderr, stdout } = await launch(handler, choice, "--filter", "passes");
    assertEquals(code, 0, stdout + stderr);
    assertEquals(stdout.includes("loaded from the registry"), isReal);
    assertEquals(stderr.includes("Using the stand-ins"), !isReal);
    assertStringIncludes(stdout, "2 passed | 0 failed | 1 filtered out");
  }
});

landingTest("a wrong answer that Deno has cached does not keep the launcher from the real @std", async () => {
  let requests = 0;
  const portal = (request: Request): Response =>
    requests++ === 0 ? new Response("<html>Sign in</html>") : answer(request);
  const { stderr, stdout } = await launch(portal, "", "--filter", "passes");
  assertStringIncludes(stdout, "loaded from the registry", stderr);
});

landingTest("the launcher passes on a failure, but not its own permissions", async () => {
  const { code, stdout } = await launch(answer, "");
  assertEquals(code, 1);
  assertStringIncludes(stdout, "Requires env access");
});

landingTest("the launcher fails if it cannot follow RAFTFOLD_STD", async () => {
  assertEquals((await launch(refuse, "real", "--filter", "passes")).code, 1);
  assertEquals((await launch(refuse, "yes")).code, 2);
});

releaseTest("the launcher uses the stand-ins if JSR hangs", async () => {
  const hang = (): Response => new Response(new ReadableStream());
  const { code, stderr } = await launch(hang, "", "--filter", "passes");
  assertEquals(code, 0, stderr);
  assertStringIncludes(stderr, "Using the stand-ins");
});

landingTest("a file whose tests are all in another tier says how to run them", async () => {
  const { stderr, stdout } = await runDeno(["test", "--no-check", "tests/std/run_landing_test.ts"], { cwd: ROOT });
  assertMatch(stdout + stderr, /RAFTFOLD_LONG=few deno test -A tests\/std\/run_landing_test\.ts/);
});
