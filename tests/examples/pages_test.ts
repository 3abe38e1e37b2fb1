/** Checks the manual's links, imports and certificate recipe. `tests/installing/jsr_test.ts` runs its examples from a user's project. */
import { assertEquals, assertGreater, assertNotMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { readdirSync } from "node:fs";
import { posix } from "node:path";
import { landingTest } from "../support/tiers.ts";
import { isGranted } from "../support/permissions.ts";
import { linksIn, resolves } from "./links.ts";
import { readExamples, readPages, ROOT } from "./manual.ts";
import { tempDirectory } from "../support/directory.ts";
import { runProcess } from "../support/process.ts";

const CITATION = /docs\/[\w/-]+\.md(?:#[a-z0-9-]+)?/g;
const CITED_TITLE = /"([\w ]+)" in (docs\/[\w/-]+\.md)/g;

describe("the manual", { ignore: !isGranted("read") }, () => {
  it("has no example that imports a repository path", () => {
    for (const { place, code } of readExamples()) assertNotMatch(code, / from "\./, place);
  });

  it("links only to files and headings that exist", () => {
    assertEquals(readLinks().filter(({ url }) => !resolves(url)).map(({ place }) => place), []);
  });

  it("has every page and heading that the source and the example files cite", () => {
    const source = ["core", "effects", "docs/deploy", "docs/examples"].flatMap((directory) =>
      readdirSync(new URL(directory, ROOT), { recursive: true, withFileTypes: true })
        .filter((file) => file.isFile() && !file.parentPath.includes("node_modules"))
        .map((file) => Deno.readTextFileSync(`${file.parentPath}/${file.name}`))
    ).join("\n").replace(/["'] \+\s+["']/g, "");
    const titles = Array.from(
      source.matchAll(CITED_TITLE),
      ([, title, page]) => `${page}#${title.toLowerCase().replaceAll(" ", "-")}`,
    );
    assertGreater(titles.length, 0);
    const cited = [...source.match(CITATION)!, ...titles];
    assertEquals([...new Set(cited)].filter((path) => !resolves(new URL(path, ROOT))), []);
  });

  it("links from a published page only to files that are published with it", () => {
    const read = (name: string) => JSON.parse(Deno.readTextFileSync(new URL(name, ROOT)));
    const { include, exclude } = read("deno.json").publish;
    const registries = {
      JSR: [...include, ...exclude.map((glob: string) => `!${glob}`)],
      npm: ["README.md", "LICENSE", "package.json", ...read("package.json").files], // npm always adds these three
    };
    const broken = Object.entries(registries).flatMap(([registry, globs]) =>
      readLinks().filter(({ page, url }) => isPublished(page, globs) && !isPublished(url, globs))
        .map(({ place }) => `${registry}: ${place}`)
    );
    assertEquals(broken, []);
  });
});

// Python 3.13, and with it redis-py, verifies certificates this strictly by default.
landingTest("the security guide's certificates pass strict verification", async () => {
  const guide = await Deno.readTextFile(new URL("docs/guides/security.md", ROOT));
  const [recipe] = guide.match(/^openssl .*?(?=^```)/ms)!;
  const cwd = tempDirectory();
  const args = ["-ec", `${recipe}openssl verify -x509_strict -CAfile ca.pem 1.pem`];
  const { code, stderr } = await runProcess("sh", args, { cwd });
  assertEquals(code, 0, stderr);
});

/** The relative links of the manual, the changelog and the security policy. */
function readLinks(): { page: URL; url: URL; place: string }[] {
  const others = ["CHANGELOG.md", "SECURITY.md"]
    .map((path) => ({ path, text: Deno.readTextFileSync(new URL(path, ROOT)) }));
  return [...readPages(), ...others].flatMap(({ path, text }) => {
    const page = new URL(path, ROOT);
    return linksIn(text).map((link) => ({ page, url: new URL(link, page), place: `${path}: ${link}` }));
  });
}

/** Each glob names files or a directory, and excludes them if it begins with `!`. The last one that matches decides. */
function isPublished(file: URL, globs: readonly string[]): boolean {
  const path = file.pathname.slice(ROOT.pathname.length);
  const matches = (glob: string): boolean => path.startsWith(`${glob}/`) || posix.matchesGlob(path, glob);
  const decisive = globs.findLast((glob) => matches(glob.replace(/^!/, "")));
  return decisive !== undefined && !decisive.startsWith("!");
}
