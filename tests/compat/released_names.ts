// Reads the lists in `names/`.

const ENTRIES = [
  "root",
  "core",
  "effects",
  "kv",
  "sim",
  "explore",
  "invariants",
  "debugger",
  "history",
  "recording",
  "cli",
];

/** The first release's exports of the given kinds, as an entry point and a name. It has one list per entry point. */
export async function firstExports(...kinds: readonly string[]): Promise<readonly string[]> {
  const lists = await Promise.all(
    ENTRIES.map(async (entry) =>
      (await names(entry)).map((line) => line.split(" ")).filter(([kind]) => kinds.includes(kind))
        .map(([, name]) => `${entry === "root" ? "." : `./${entry}`} ${name}`)
    ),
  );
  return lists.flat();
}

/** The names that must be there. */
export async function names(list: string): Promise<readonly string[]> {
  return (await Deno.readTextFile(new URL(`names/${list}.txt`, import.meta.url))).trimEnd().split("\n");
}
