import { assertEquals, assertGreater } from "@std/assert";
import { testsThatNeed } from "../support/permissions.ts";
import { APPS, listSources } from "./install.ts";

testsThatNeed("read")("every snippet of the frameworks guide is part of a tested application", () => {
  const read = (path: string | URL): string => Deno.readTextFileSync(path).replace(/^ +/gm, "");
  const sources = listSources(APPS).map(read);
  const guide = read(new URL("../../docs/guides/frameworks.md", import.meta.url));
  const snippets = Array.from(guide.matchAll(/^```[^\n]*\n(.*?)^```$/gms), ([, code]) => code);
  assertGreater(snippets.length, 5);
  assertEquals(snippets.filter((code) => !sources.some((source) => source.includes(code))), []);
});
