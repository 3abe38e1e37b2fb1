// Released programs print paths of the manual in their errors and help, and people keep bookmarks. Each page and anchor
// that a release referred to must therefore still lead somewhere. contributing.md says how to move a page or a section.
import { assert, assertEquals } from "@std/assert";
import { posix } from "node:path";
import { anchorsIn, linksIn, resolves } from "../examples/links.ts";
import { ROOT } from "../examples/manual.ts";
import { landingTest } from "../support/tiers.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { names } from "./released_names.ts";
import { git, RELEASES } from "./releases.ts";

/** The first release with today's layout of the manual. `RELEASES` omits it, because no test runs it in a cluster. */
const FIRST_RELEASE = "660a114f";

const PAGE = /^(?:docs\/.*|[^/]+)\.md$/;

testsThatNeed("read")("every page and anchor of a released manual still resolves", async () => {
  assertEquals((await names("manual-links")).filter((link) => !resolves(new URL(link, ROOT))), []);
});

landingTest("the list of released links has the links of each release, and the headings of the last one", async () => {
  const commits = [FIRST_RELEASE, ...Object.values(RELEASES).map(({ commit }) => commit)];
  const released = commits.flatMap((commit) => linksOfRelease(commit, commit === commits.at(-1)));
  const listed = new Set(await names("manual-links"));
  const missing = [...new Set(released)].filter((link) => !listed.has(link)).sort();
  assert(missing.length === 0, `Append these lines to tests/compat/names/manual-links.txt:\n${missing.join("\n")}`);
});

/** The pages of a release, and the places in them that its manual and its source refer to. */
function linksOfRelease(commit: string, includesHeadings: boolean): readonly string[] {
  const files = git("ls-tree", "-r", "--name-only", commit);
  assert(files !== null, `Git does not have the commit ${commit}. Fetch the full history.`);
  const pages = files.split("\n").filter((path) => PAGE.test(path));
  const inManual = pages.flatMap((path) => {
    const text = git("show", `${commit}:${path}`) ?? "";
    const links = linksIn(text).map((link) => link.startsWith("#") ? path + link : posix.join(path, "..", link));
    return [path, ...links, ...includesHeadings ? anchorsIn(text).map((anchor) => `${path}#${anchor}`) : []];
  });
  const inSource = git("grep", "-ohIE", "docs/[a-z_/-]+\\.md(#[a-z0-9-]+)?", commit, "--", ":!*.md", ":!tests") ?? "";
  return [...inManual, ...inSource.split("\n")].filter((link) => pages.includes(link.split("#")[0]));
}
