// Every replica runs a script, and runs it again after a restart. So its memory limit must end it before the heap is full.
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { COMPILED_BYTES } from "../../../effects/kv/lua/meter.ts";
import { releaseTest } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";
import { DENSE_SHAPES } from "./dense_sources.ts";

/** The limits of a node in a container of 256 MiB. */
const FLAGS = "--v8-flags=--max-heap-size=128";
const PROGRAM = `
  import { Replica } from ${JSON.stringify(import.meta.resolve("../engine/replica.ts"))};
  const replica = new Replica();
  await replica.ask("config", "set", "request-max-memory", 64 << 20);
  console.log(await replica.ask("eval", Deno.args[0], 0));
`;

const SOURCES = {
  "short chunks": "('a=b '):rep(400)",
  "long chunks": "('a=b '):rep(4e4)",
  "sums": "'return a' .. ('+a'):rep(400)",
  "calls": "('f(a,1) '):rep(400)",
  "functions": "('f=function() end '):rep(400)",
};

for (const [name, source] of Object.entries(SOURCES)) {
  releaseTest(`a script that keeps compiling ${name} ends at its memory limit`, async () => {
    const script = `local t = {} for i = 1, 1e9 do t[i] = assert(loadstring(${source})) end`;
    const { stderr, stdout } = await runProcess(Deno.execPath(), ["eval", FLAGS, PROGRAM, script]);
    assertStringIncludes(stdout, "more than 64 MiB of memory", stderr);
  });
}

/** Runs `body` in a new process, where `used()` measures the live memory, and returns the JSON that it prints. */
async function measure<A>(body: string): Promise<A> {
  const program = `
    import { denseSource } from ${JSON.stringify(import.meta.resolve("./dense_sources.ts"))};
    import { Interpreter } from ${JSON.stringify(import.meta.resolve("../../../effects/kv/lua/interpreter.ts"))};
    import { compile } from ${JSON.stringify(import.meta.resolve("../../../effects/kv/lua/mod.ts"))};
    function used() {
      /^/.test("");
      // The second collection waits until the buffers that the first found dead are freed.
      gc(), gc();
      const { heapUsed, external } = Deno.memoryUsage();
      return { heap: heapUsed, total: heapUsed + external };
    }
    ${body}`;
  const { code, stderr, stdout } = await runProcess(Deno.execPath(), ["eval", `${FLAGS},--expose-gc`, program]);
  assertEquals(code, 0, stderr);
  return JSON.parse(stdout);
}

releaseTest("compiled source of every shape takes less than its charge, and little of that on the heap", async () => {
  const bytes = 40_000;
  const sizes = await measure<Record<string, { heap: number; total: number; estimate: number }>>(`
    const [lua, sizes, kept] = [await Interpreter.load(), {}, []];
    for (const shape of ${JSON.stringify(DENSE_SHAPES)}) {
      lua.compile(denseSource(shape, 5_000), "");
      const before = used();
      kept.push(lua.compile(denseSource(shape, ${bytes}), ""));
      const after = used();
      sizes[shape] = { heap: after.heap - before.heap, total: after.total - before.total, estimate: lua.sizeOf(kept.at(-1)) };
    }
    console.log(JSON.stringify(sizes));
  `);
  // The heap also grows by the machine code of the compiler itself.
  const slack = 512 << 10;
  for (const shape of DENSE_SHAPES) {
    const { estimate, heap, total } = sizes[shape];
    const message = `${shape}: ${JSON.stringify(sizes[shape])}`;
    assert(total <= estimate + slack && estimate <= COMPILED_BYTES * bytes, message);
    assert(heap <= 16 * bytes + slack, message);
  }
});

releaseTest("the cache of compiled scripts stays within 16 MiB", async () => {
  const peaks = await measure<Record<string, number>>(`
    function load(name, source) {
      return compile(name, new TextEncoder().encode(source));
    }
    for (const step of load("first", "")) await step;
    const [before, peaks] = [used().total, {}];
    for (const [name, source, count] of [
      ["tiny scripts", "return 1", 20_000],
      ["flags", "#!lua flags=" + ",".repeat(200_000) + "\\n", 20],
      ["local variables", denseSource("local variables", 20_000), 20],
    ]) {
      for (let i = 1; i <= count; i++) {
        load(name + i, source).next();
        if (i % (count / 10) === 0) peaks[name] = Math.max(peaks[name] ?? 0, used().total - before);
      }
    }
    console.log(JSON.stringify(peaks));
  `);
  assert(Math.max(...Object.values(peaks)) <= 16 << 20, JSON.stringify(peaks));
});
