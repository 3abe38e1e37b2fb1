// `--filter` selects only top-level tests. The ports are therefore grouped by part, except under `deno task test:2aa`,
// where each election test is at the top level.
import { describe } from "@std/testing/bdd";

const isElectionRun: boolean = Deno.mainModule.endsWith("/tinykv/elections_2aa.ts");

/** Declares a top-level suite of ported tests. Its name says whether they belong to part 2AA, or once did. */
export function suite(name: string, declare: () => void): void {
  if (!isElectionRun) describe(name, declare);
  else if (name.startsWith("TinyKV 2AA")) declare();
  else if (name.endsWith(FORMERLY_2AA)) describe(name.replace(FORMERLY_2AA, "2AA"), declare);
}

const FORMERLY_2AA = "2AB (formerly in 2AA)";
