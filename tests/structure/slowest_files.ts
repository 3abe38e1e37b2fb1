// Prints the test files that took longest. The arguments are a JUnit report of `deno test`, and the number of files.

/** The seconds that each file's tests took, slowest first. */
export function secondsByFile(report: string): readonly (readonly [file: string, seconds: number])[] {
  const seconds = new Map<string, number>();
  const cases = [...report.matchAll(/<testcase name="(.*?)" classname="(.*?)" time="(.*?)"/g)];
  const names = new Set(cases.map(([, name]) => name));
  for (const [, name, file, time] of cases) {
    // The report also lists each step, under the name of its test, whose time includes that of the step.
    const parts = name.split(" &gt; ");
    if (parts.some((_, i) => names.has(parts.slice(0, i).join(" &gt; ")))) continue;
    const path = file.replace(/^\.\//, "");
    seconds.set(path, (seconds.get(path) ?? 0) + Number(time));
  }
  return [...seconds].sort(([, a], [, b]) => b - a);
}

if (import.meta.main) {
  const [report, count] = Deno.args;
  for (const [file, seconds] of secondsByFile(Deno.readTextFileSync(report)).slice(0, Number(count))) {
    console.log(`${seconds.toFixed(1).padStart(6)} s  ${file}`);
  }
}
