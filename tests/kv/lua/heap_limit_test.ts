// Every replica runs a script, and runs it again after a restart. So its memory limit must end it before the heap is full.
import { assertStringIncludes } from "@std/assert";
import { longTest } from "../../support/long.ts";
import { runProcess } from "../../support/process.ts";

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
  longTest(`a script that keeps compiling ${name} ends at its memory limit`, async () => {
    const script = `local t = {} for i = 1, 1e9 do t[i] = assert(loadstring(${source})) end`;
    const { stderr, stdout } = await runProcess(Deno.execPath(), ["eval", FLAGS, PROGRAM, script]);
    assertStringIncludes(stdout, "more than 64 MiB of memory", stderr);
  });
}
