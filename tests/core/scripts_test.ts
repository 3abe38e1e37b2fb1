// Runs every transcript in `scripts/` and compares its recorded output with the actual output. After an intended change,
// `UPDATE=1 deno test -A tests/core/scripts_test.ts` rewrites the transcripts; review that diff like code.
import { assertEquals, assertMatch, assertNotEquals, assertThrows } from "@std/assert";
import { isGranted } from "../support/permissions.ts";
import { Interpreter } from "./scripts/interpreter.ts";
import { introduction, replay } from "./scripts/transcript.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const DIRECTORY = new URL("./scripts/", import.meta.url);
const TOPICS = "election fault flow membership persistence proposal read refused replication snapshot transfer";

describe("Transcripts", { ignore: !isGranted("read") }, () => {
  const names = () =>
    [...Deno.readDirSync(DIRECTORY)].map(({ name }) => name).filter((name) => name.endsWith(".txt")).sort();
  const read = (name: string) => Deno.readTextFileSync(new URL(name, DIRECTORY));

  it("match the reducer's output", LANDING, async (t) => {
    const update = isGranted("env") && Deno.env.get("UPDATE") === "1";
    for (const name of names()) {
      await t.step(name, () => {
        const actual = run(read(name));
        if (update) Deno.writeTextFileSync(new URL(name, DIRECTORY), actual);
        assertEquals(actual, read(name), "the output differs; UPDATE=1 rewrites it");
      });
    }
  });

  it("cite a section or figure", () => {
    for (const name of names()) assertMatch(introduction(read(name)), /§\d|Figure \d/, name);
  });

  it("cover every topic", () => {
    assertEquals([...new Set(names().map((name) => name.split("_")[0]))].join(" "), TOPICS);
  });
});

describe("The transcript interpreter", () => {
  it("detects altered output", () => {
    const altered = run("> cluster\n> campaign 1\n").replace("term=1", "term=7");
    assertNotEquals(run(altered), altered);
  });

  it("reports an invalid command with its line", () => {
    assertThrows(() => run("# §5\n> clutser"), Error, 'Line 2, "clutser"');
    assertThrows(() => run("> cluster nodes=3 nonsense=1"), Error, 'Unexpected argument "nonsense"');
    assertThrows(() => run("> campaign 1"), Error, "node 1: it does not exist");
  });
});

function run(transcript: string): string {
  const interpreter = new Interpreter();
  return replay(transcript, (line) => interpreter.run(line));
}
