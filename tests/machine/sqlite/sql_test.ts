// The SQL and the values that a machine in SQLite accepts. `runtimes_release_test.ts` runs the same in Node and Bun.
import { SQL_CASES } from "./sql_cases.ts";

for (const [name, check] of Object.entries(SQL_CASES)) Deno.test(name, check);
