/** The form of the manual's numbered pages. `tests/installing/jsr_test.ts` compiles and runs their programs. */
import { assert, assertEquals, assertGreater, assertLessOrEqual, assertMatch } from "@std/assert";
import { testsThatNeed } from "../support/permissions.ts";
import { readLessons } from "./lessons.ts";
import { showsOutput } from "./terminal.ts";

const test = testsThatNeed("read");

test("each numbered page has a goal, a program with its output, few pitfalls and a link to the next", () => {
  const lessons = readLessons();
  assertGreater(lessons.length, 0);
  assertLessOrEqual(lessons.length, 14);
  for (const [i, { commands, files, name, text, title }] of lessons.entries()) {
    assert(text.startsWith(`# ${title}\n\nYou will `), name);
    const isRun = (file: string): boolean => commands.some(({ command }) => command.includes(file));
    assert(Object.keys(files).some(isRun) && commands.some(({ shown }) => shown.length > 0), name);
    const [pitfalls, next] = text.split("\n## Pitfalls\n")[1].split("\nNext: ");
    assertLessOrEqual(pitfalls.match(/^- /gm)!.length, 5, name);
    const following = lessons.at(i + 1);
    if (following === undefined) assertMatch(next, /last page/);
    else assert(next.startsWith(`[${following.title}](${following.name})`), name);
  }
});

test("the numbered pages can be saved in one directory", () => {
  const names = readLessons().flatMap(({ files }) => Object.keys(files));
  assertEquals(names, [...new Set(names)]);
});

Deno.test("shown output matches whole lines in their order, apart from each ellipsis", () => {
  const output = "first (1 ms)\nother\nlast\n";
  assert(showsOutput(["first (… ms)", "…", "last"], output), output);
  for (const shown of [["last", "first (1 ms)"], ["first"], ["l.st"], ["last", "last"]]) {
    assert(!showsOutput(shown, output), `${shown}`);
  }
});
