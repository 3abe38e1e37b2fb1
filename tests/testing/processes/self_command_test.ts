// The CLI can start itself however it was distributed.
import { assertArrayIncludes, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { fileURLToPath } from "node:url";
import { bundle } from "../../../effects/debugger/viewer/bundle.ts";
import { selfCommand, selfCommandFor } from "../../../effects/testing/processes/self_command.ts";
import { releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runDeno } from "../../support/process.ts";

describe("programOf", () => {
  const root = "https://jsr.io/@raftfold/raftfold/0.1.0/effects";
  const moduleUrl = `${root}/testing/processes/self_command.ts`;
  const launch = { execPath: "/bin/app", moduleUrl, standalone: false, args: ["start"] };

  it("runs the CLI of the same JSR version", () => assertEquals(selfCommandFor(launch).at(-1), `${root}/cli.ts`));

  it("runs a bundle under any name", () => {
    assertEquals(selfCommandFor({ ...launch, moduleUrl: "file:///opt/raft.js" }).at(-1), "file:///opt/raft.js");
  });

  it("passes no Deno arguments to a compiled executable", () => {
    assertEquals(selfCommandFor({ ...launch, standalone: true }), ["/bin/app"]);
  });

  it("refuses to respawn a wrapper that ignores its arguments", () => {
    assertThrows(() => selfCommandFor({ ...launch, standalone: true, args: [] }), Error, "must pass Deno.args");
  });
});

testsThatNeed("read")("child processes of a task use the clone's lock file", () => {
  const lock = fileURLToPath(new URL("../../../deno.lock", import.meta.url));
  assertArrayIncludes(selfCommand(), [`--lock=${lock}`, "--frozen"]);
});

releaseTest("a bundle of the CLI runs simulate without any other file", async () => {
  const cwd = tempDirectory();
  const run = async (...args: string[]) => {
    const { stdout } = await runDeno(["run", "-A", "raft.js", ...args], { cwd });
    return JSON.parse(stdout);
  };
  // The bundler finds a package behind a lazy import only if it is cached and in the lock file.
  const [root, lock] = [new URL("../../../", import.meta.url), ["--lock", "--frozen"]];
  await runDeno(["cache", ...lock, "effects/cli.ts"], { cwd: root });
  await Deno.writeTextFile(`${cwd}/raft.js`, await bundle(root, "effects/cli.ts", ...lock));
  assertEquals((await run("simulate", "--seeds", "1..2", "--seconds", "1", "--json")).tally.runs, 2);
});
