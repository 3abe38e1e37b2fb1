/** The tables of fields in the reducer's reference match the types in `core/`. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { testsThatNeed } from "../support/permissions.ts";
import { ROOT } from "./manual.ts";

const FILES = ["message", "outbox", "entry", "snapshot", "configuration", "start"];

function read(path: string): string {
  return Deno.readTextFileSync(new URL(path, ROOT)).replaceAll("\r", "");
}

/** The fields of a type as the page writes them: aliases are resolved, and a number has no type. */
function fieldsOf(name: string, source: string): readonly string[] {
  if (source.includes(`export type ${name} = Tagged<`)) return [];
  const found = new RegExp(`^export interface ${name} (.*?)\\{(.*?)^\\}`, "ms").exec(source);
  assert(found !== null, `core/ has no type ${name}`);
  const own = Array.from(
    found[2].matchAll(/^ {2}readonly (.*);/gm),
    ([, field]) =>
      field.replace(/\b(?:NodeId|Ticket)\b/, "number").replace("Bytes", "Uint8Array").replace(
        /readonly |: number$/,
        "",
      ),
  );
  return found[1].includes("EntryId") ? [...fieldsOf("EntryId", source), ...own] : own;
}

testsThatNeed("read")("the reducer's reference has the fields of every effect and basic message", () => {
  const source = FILES.map((file) => read(`core/${file}.ts`)).join("");
  const page = read("docs/reference/reducer.md");
  const tables = page.split("\n\n").filter((block) => /^\|[^|]+\| fields /.test(block));
  const rows = tables.flatMap((table) => table.split("\n").slice(2))
    .map((row) => row.split(/(?<!\\)\|/).slice(1).map((cell) => cell.replace(/[`\\]/g, "").trim()));
  for (const [name, fields] of rows) assertEquals(fields, fieldsOf(name, source).join(", "), name);

  const effects = /^export type Effect =(.*?);/ms.exec(source)![1].match(/\w+/g)!;
  const used = Array.from(read("tests/host/handwritten/logic.ts").matchAll(/type: "(\w+)"/g), ([, name]) => name);
  assertGreater(used.length, 5);
  assertEquals([...effects, ...used].filter((name) => !rows.some(([listed]) => listed === name)), []);
});
