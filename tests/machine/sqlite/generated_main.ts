// Prints the runs of the seeds from FIRST to LAST, each as a line of JSON. A bundle of it runs in Node and Bun.
import process from "node:process";
import { runSeed } from "./run_generated.ts";

const [first, last] = process.argv.slice(2).map(Number);
for (let seed = first; seed <= last; seed++) console.log(JSON.stringify(await runSeed(seed)));
