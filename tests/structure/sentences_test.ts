import { assertEquals } from "@std/assert";
import plugin from "./sentences.ts";

const EFFECTS = `${import.meta.dirname}/../../effects/`;

function objections(path: string, code: string): number {
  return Deno.lint.runPlugin(plugin, `${EFFECTS}${path}`, code).length;
}

Deno.test("the linter rejects code that reads a sentence of a report", () => {
  for (
    const code of [
      "/whose data/.test(message);",
      "/line (\\d+)/.exec(found.reason);",
      "found?.cause.replace(clause, '');",
      "reason.includes(gap);",
      "notes.some((one) => one.endsWith(SWAPPED));",
      "linesOfSentences(all).filter((line) => !line.endsWith(ASSUMED));",
      "describeLine(line).replace(/^line /, 'Line ');",
      "hint.message.trim().split('because');",
      "why === 'it never arrived';",
    ]
  ) {
    assertEquals(objections("logs/a.ts", code), 1, code);
    assertEquals(objections("testing/fuzz/a.ts", code), 1, code);
    assertEquals(objections("kv/a.ts", code), 0, code);
  }
});

Deno.test("the linter allows reading a log, comparing a tag and formatting a sentence", () => {
  for (
    const code of [
      "/term/.test(line);",
      "message.type.endsWith('Response');",
      "reason === 'dropped';",
      "causes.includes(hint);",
      "why.replace(/\\.$/, '');",
      "explanation.split('\\n');",
    ]
  ) assertEquals(objections("logs/a.ts", code), 0, code);
});
