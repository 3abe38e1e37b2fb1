/**
 * Hunts for all mutants and writes the table of them into docs/guides/testing.md: `deno run -A tests/testing/mutants/table.ts`.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { SourceCopy } from "./copy.ts";
import type { Found } from "./detector.ts";
import { huntFor } from "./hunts.ts";
import type { Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";

/** Where the table is. */
export const PAGE = new URL("../../../docs/guides/testing.md", import.meta.url);

/** The table, from its first column to the empty line after it. */
const TABLE = /^\| Fault [^]*?\n(?=\n)/m;

const HEAD = "| Fault | What is wrong | Violated check | After |\n| :- | :- | :- | -: |\n";

/** The names in the first column of the table in `page`. */
export function namesIn(page: string): readonly string[] {
  return [...(page.match(TABLE)?.[0] ?? "").matchAll(/^\| `([a-z-]+)`/gm)].map(([, name]) => name);
}

function row({ detector, name, story }: Mutant, { check, count }: Found): string {
  const unit = detector.by === "simulator" ? "seed" : "state";
  const [what] = story.split(/(?<=\.) /); // the rest says where it has happened
  const after = `${count.toLocaleString("en")} ${unit}${count === 1 ? "" : "s"}`;
  return `| \`${name}\` | ${what.replaceAll("|", "\\|")} | ${check} | ${after} |\n`;
}

async function huntForAll(mutants: readonly Mutant[]): Promise<ReadonlyMap<Mutant, Found>> {
  const found = new Map<Mutant, Found>();
  const waiting = [...mutants];
  const worker = async (): Promise<void> => {
    const copy = SourceCopy.make();
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const began = performance.now();
      const caught = await huntFor(mutant, copy);
      const seconds = ((performance.now() - began) / 1_000).toFixed(1);
      console.log(`${mutant.name}: ${caught.check ?? "NOT CAUGHT"} after ${caught.count}, ${seconds} s`);
      found.set(mutant, caught);
    }
    copy.remove();
  };
  await Promise.all([worker(), worker()]);
  return found;
}

/** The table: first the mutants of the reducer, then those of the shell. */
function tableOf(found: ReadonlyMap<Mutant, Found>): string {
  const rows = (["protocol", "shell"] as const).flatMap((area) => MUTANTS.filter((mutant) => mutant.area === area))
    .map((mutant) => {
      const caught = found.get(mutant);
      if (caught === undefined || caught.check === null) throw new Error(`${mutant.name} was not caught.`);
      return row(mutant, caught);
    });
  return HEAD + rows.join("");
}

if (import.meta.main) {
  const table = tableOf(await huntForAll(MUTANTS));
  Deno.writeTextFileSync(PAGE, Deno.readTextFileSync(PAGE).replace(TABLE, () => table));
  await new Deno.Command(Deno.execPath(), { args: ["fmt", "--quiet", fileURLToPath(PAGE)] }).output();
}
