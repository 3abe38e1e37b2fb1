// Deno, Node, Bun and a browser read each other's values, and agree on their bytes and their hashes.
import { assertEquals } from "@std/assert";
import { toBase64 } from "../../../effects/base/bytes.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { STATE_ENCODING } from "../../../effects/machine/machine_codecs.ts";
import { encodeValue } from "../../../effects/machine/values/encode.ts";
import { bundle } from "../../../effects/debugger/viewer/bundle.ts";
import { inBrowser } from "../../debugger/viewer/browser.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";
import { find } from "../../examples/programs.ts";
import { exchange } from "./exchange.ts";
import { describeGraph, drawGraph } from "./graphs.ts";
import { SAMPLE } from "./sample.ts";

const VALUES = [
  SAMPLE,
  new Uint8Array(200_000).fill(7),
  ...Array.from({ length: 200 }, (_, i) => drawGraph(seededRandom(i), 40)),
];
const encoded = (values: readonly unknown[]): string[] =>
  values.map((value) => toBase64(encodeValue(value, STATE_ENCODING)));
const script = (): Promise<string> =>
  bundle(new URL("./", import.meta.url), "exchange.ts", "--platform=browser", "--format=iife");

Deno.test("Node and Bun read and write the same bytes as Deno", async () => {
  const [cwd, given] = [tempDirectory(), encoded(VALUES)];
  Deno.writeTextFileSync(
    `${cwd}/main.mjs`,
    `${await script()}\nconsole.log(exchange(${JSON.stringify(given)}).join());`,
  );
  assertEquals(exchange(given).map((line) => line.split(" ")[1]), given);
  for (const runtime of [await find(["node"]), await find(["bun"])]) {
    if (runtime === undefined) continue;
    assertEquals((await runProcess(runtime, ["main.mjs"], { cwd })).stdout.trim().split(","), exchange(given), runtime);
  }
});

Deno.test(inBrowser("a browser reads and writes the same bytes as Deno", async (page) => {
  // A browser restores a `Buffer` as a `Uint8Array`.
  const given = encoded(VALUES.filter((value) => !describeGraph(value).some((line) => line.startsWith("Buffer:"))));
  await page.evaluate(await script());
  assertEquals(await page.evaluate<string[]>(`exchange(${JSON.stringify(given)})`), exchange(given));
}));
