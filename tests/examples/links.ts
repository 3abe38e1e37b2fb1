// Reads the links and anchors of Markdown pages, as GitHub renders them.
import { existsSync } from "node:fs";

function withoutCode(page: string): string {
  return page.replace(/^```.*?^```/gms, "");
}

/** The targets of a page's relative links, as they are written. */
export function linksIn(page: string): readonly string[] {
  return Array.from(withoutCode(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g), ([, link]) => link);
}

/** The anchors of a page's headings. */
function anchorsIn(page: string): readonly string[] {
  const anchorOf = (heading: string): string => heading.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-");
  return Array.from(withoutCode(page).matchAll(/^#+ (.*)/gm), ([, heading]) => anchorOf(heading));
}

/** Whether the file exists, and has the anchor if the URL names one. */
export function resolves(url: URL): boolean {
  if (!existsSync(url)) return false;
  return url.hash === "" || anchorsIn(Deno.readTextFileSync(url)).includes(url.hash.slice(1));
}
