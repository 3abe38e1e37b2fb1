// Keeps the sizes on the manual's page of parts within a tenth of the truth.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { isGranted } from "../support/permissions.ts";
import { importsOf, listFiles } from "./cycles.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const ROOT = new URL("../../", import.meta.url);
const read = (file: string) => Deno.readTextFileSync(new URL(file, ROOT));

function assertSize(what: string, stated: string, files: readonly string[]) {
  const lines = files.flatMap((file) => read(file).split("\n")).filter((line) => !/^\s*(\/\/|\/?\*|$)/.test(line));
  const ratio = Number(stated.replace(",", "")) / lines.length;
  assert(Math.abs(ratio - 1) < 0.1, `parts.md gives ${stated} lines for ${what}, but there are ${lines.length}.`);
}

/** The files that importing `entry` evaluates: neither types nor dynamic imports count. */
function loadedBy(entry: string): string[] {
  const files = new Set([new URL(entry, ROOT).href]);
  for (const file of files) {
    const source = read(file).replace(/^(import|export) type [^;=]*;|\bimport\(/gm, "");
    for (const imported of importsOf(source, file)) files.add(imported);
  }
  return [...files];
}

describe("the comment of core/mod.ts", { ignore: !isGranted("read") }, () => {
  it("names every file of the reducer", () => {
    const named = new Set(Array.from(read("core/mod.ts").matchAll(/`(\w+\.ts)`/g), ([, name]) => name)).add("mod.ts");
    const files = Array.from(Deno.readDirSync(new URL("core", ROOT))).filter(({ isFile }) => isFile);
    assertEquals([...named].sort(), files.map(({ name }) => name).sort());
  });

  it("gives the file that defines each function of its tour", () => {
    const comment = read("core/mod.ts").replace(/\n \* */g, " ");
    const places = [...comment.matchAll(/`(\w+)` in `(\w+\.ts)`/g)];
    assert(places.length >= 20, `The pattern finds only ${places.length} functions.`);
    const misplaced = places.filter(([, name, file]) => !read(`core/${file}`).includes(`function ${name}(`));
    assertEquals(misplaced.map(([place]) => place), []);
  });
});

describe("the entry point /host", { ignore: !isGranted("read") }, () => {
  it("loads recordLog, and no checker", () => {
    const rooms = loadedBy("effects/host/mod.ts").flatMap((file) => /\/effects\/(\w+)\/[^:]*$/.exec(file)?.[1] ?? []);
    assertEquals([...new Set(rooms)].sort(), ["base", "host", "json", "machine", "recorder", "wire"]);
  });
});

describe("a program without the option archive", { ignore: !isGranted("read") }, () => {
  it("loads none of the archive's code", () => {
    const loaded = ["mod.ts", "effects/machine/sqlite/mod.ts", "effects/kv/mod.ts"].flatMap(loadedBy);
    assertEquals(loaded.filter((file) => /\/(core|effects|runtime)\/archive\//.test(file)), []);
  });
});

describe("the page of parts", { ignore: !isGranted("read") }, () => {
  it("gives the size of each part", LANDING, async () => {
    const rows = [...read("docs/maintainers/parts.md").matchAll(/^\| `([\w/]+)(\S*)` +\|[^|]+\| +([\d,]+) /gm)];
    assertGreater(rows.length, 10);
    for (const [, directory, glob, stated] of rows) {
      const base = new URL(directory, ROOT);
      const matches = (path: string) =>
        !path.includes("/built/") && (glob === "" || path.includes("/") === (glob === "*/"));
      const files = (await listFiles(base)).filter((file) => matches(file.slice(base.href.length)));
      assertSize(directory + glob, stated, files);
    }
  });

  it("is right that /host loads no code for nodes, files or sockets", () => {
    const shell = /\/effects\/(kv|describe|recording|checks|logs|debugger|testing|cli|runtime|base\/(disk|platform))\//;
    const loaded = loadedBy("effects/host/mod.ts");
    assert(loaded.some((file) => file.endsWith("/text_dialect.ts")), "/host shares the codecs of /log");
    const found = loaded.filter((file) => shell.test(file) || /from "node:|\bDeno\./.test(read(file)));
    // The guard asks whether it may read its variable, so that Deno does not prompt.
    assertEquals(found.map((file) => file.split("/effects/").at(-1)), ["base/platform/permissions.ts"]);
  });

  it("says how much a program loads", () => {
    const [core, root] = read("docs/maintainers/parts.md").matchAll(/loads\sabout\s([\d,]+)/g);
    assertSize("/core", core[1], loadedBy("core/mod.ts"));
    const loaded = loadedBy("mod.ts");
    assertSize("the root", root[1], loaded);
    assertEquals(loaded.filter((file) => /\/effects\/(kv|testing|cli)\//.test(file)), []);
  });
});
