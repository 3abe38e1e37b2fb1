// A child process shares the locks of its parent from `fork` to `exec`, so closing a descriptor may not release one.
import { assert, assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { setTimeout as delay } from "node:timers/promises";
import { openLock } from "../../../effects/base/platform/lock_file.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";
import { bundled, testInRuntimes } from "../../embedded/replicate/runtimes.ts";

const ignore = Deno.build.os !== "linux";

const SPAWNER = `
  let isStopped = false;
  onmessage = () => isStopped = true;
  postMessage("started");
  while (!isStopped) await new Deno.Command("true").output();
  postMessage("stopped");`;

// Deno hides the descriptor, so only a race can give it to a child.
Deno.test("Deno's lock is free once it is released, while another thread starts processes", { ignore }, async () => {
  const path = `${tempDirectory()}/lock`;
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(SPAWNER)}`, { type: "module" });
  const nextMessage = () => new Promise((resolve) => worker.onmessage = resolve);
  await nextMessage();
  try {
    for (let round = 0; round < 300; round++) {
      const lock = openLock(path, 0o600);
      assert(O.isSome(lock), `the lock is still held in round ${round}`);
      await delay(1);
      lock.value.release();
    }
  } finally {
    worker.postMessage("stop");
    await nextMessage();
    worker.terminate();
  }
});

testInRuntimes("a lock is free once it is released, although a child has its descriptor", async (runtime) => {
  const program = await bundled("shared_lock_program", import.meta.url);
  const { stderr, stdout } = await runProcess(runtime, [program, `${tempDirectory()}/lock`]);
  assertEquals(stdout, "free\n", stderr);
}, ignore ? [] : ["node", "bun"]);
