// Prints memory per step, then times the same runs: `deno bench -A tests/core/bench/memory_bench.ts`. See `measure.ts`
// for the method.
import type { Figures } from "./measure.ts";
import { record, replay } from "./recorded_run.ts";

// Exposes `gc()`, and makes the young generation large enough for 3,200 proposals.
const FLAGS = "--v8-flags=--expose-gc,--min-semi-space-size=128,--max-semi-space-size=128";

console.log(table(await measured()));

for (const batchSize of [1, 64]) {
  const run = record({ proposals: 3_200, batchSize });
  Deno.bench(`${run.inputs.length} steps, ${batchSize} proposals at a time`, () => replay(run, () => {}));
}

async function measured(): Promise<Figures> {
  const program = new URL("./measure.ts", import.meta.url).href;
  const child = new Deno.Command(Deno.execPath(), { args: ["run", FLAGS, program], stdin: "null" });
  const { success, stdout, stderr } = await child.output();
  if (!success) throw new Error(`Cannot measure: ${new TextDecoder().decode(stderr)}`);
  return JSON.parse(new TextDecoder().decode(stdout));
}

function table({ allocated, retained, kinds }: Figures): string {
  return [
    "",
    ...rows("Bytes allocated per step, three nodes that replicate 64-byte proposals", allocated),
    ...rows("Bytes retained per step when every state of the run is kept", retained),
    ...rows("Bytes allocated per step, by kind", kinds),
  ].join("\n");
}

function rows(title: string, figures: Readonly<Record<string, number>>): readonly string[] {
  const row = ([name, bytes]: [string, number]): string => `  ${name.padEnd(56)} ${bytes.toFixed(0).padStart(6)} B`;
  return [title, ...Object.entries(figures).map(row), ""];
}
