/** Checks the manual's links and imports. `tests/installing/jsr_test.ts` runs its examples from a user's project. */
import { assertEquals, assertNotMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { existsSync } from "node:fs";
import { isGranted } from "../permissions.ts";
import { readExamples, readPages, ROOT } from "./manual.ts";

describe("the manual", { ignore: !isGranted("read") }, () => {
  it("has no example that imports a repository path", () => {
    for (const { place, code } of readExamples()) assertNotMatch(code, / from "\./, place);
  });

  it("links only to files and headings that exist", () => {
    const broken = readPages().flatMap(({ path, text }) =>
      Array.from(text.replace(/^```.*?^```/gms, "").matchAll(/\]\((?!https?:)([^)\s]+)\)/g), ([, link]) => link)
        .filter((link) => !resolves(new URL(link, new URL(path, ROOT)))).map((link) => `${path}: ${link}`)
    );
    assertEquals(broken, []);
  });
});

function resolves(url: URL): boolean {
  if (!existsSync(url)) return false;
  if (url.hash === "") return true;
  return Deno.readTextFileSync(url).matchAll(/^#+ (.*)/gm)
    .some(([, heading]) => `#${heading.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-")}` === url.hash);
}
