// A sample after a minor collection would count old garbage as alive, and raise the heap's alarm on a healthy node.
import { assertEquals } from "@std/assert";
import { runDeno } from "../../support/process.ts";

const PROGRAM = `
  import { afterEachCollection } from "${new URL("../../../effects/base/platform/heap.ts", import.meta.url)}";
  let calls = 0;
  afterEachCollection(() => calls++, new AbortController().signal);
  async function callsAfterCollections(type) {
    const before = calls;
    for (let i = 0; i < 10; i++) {
      gc({ type });
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    return calls - before;
  }
  await callsAfterCollections("minor"); // as when the program allocates its state
  console.log(JSON.stringify([await callsAfterCollections("major"), await callsAfterCollections("minor")]));`;

Deno.test("the heap is sampled after each full collection, and after no minor one", async () => {
  const { stderr, stdout } = await runDeno(["run", "-A", "--v8-flags=--expose-gc", "-"], { input: PROGRAM });
  assertEquals(stdout.trim(), "[10,0]", stderr);
});
