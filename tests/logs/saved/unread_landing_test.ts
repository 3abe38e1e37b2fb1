/** `replay` names what it has not read, and blames no node for it. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { checkLog } from "../../../effects/logs/public.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { Processes } from "../processes.ts";
import { heartbeat, vote } from "./calls.ts";
import { journalRecord, type Lines, wrapped, writeFiles } from "./forms.ts";

const NATIVE = ['{"nodes":[1]}', '{"type":"Campaign"}'];

function callsTo(...nodes: readonly number[]): Lines {
  const calls = [vote, heartbeat].flatMap((call) => nodes.map((to) => JSON.stringify(call(1, to))));
  return ["raftfold: voters 1 2 3", ...calls];
}

function linesOf({ files }: Processes): readonly Lines[] {
  return [...files.values()].map((text) => text.trim().split("\n"));
}

/** Returns the verdict and the skipped paths. */
async function replay(files: Readonly<Record<string, Lines>>, paths: readonly string[] = [""]): Promise<string> {
  const folder = writeFiles(tempDirectory(), Object.entries(files));
  const { out } = await run("replay", "--json", ...paths.map((path) => `${folder}/${path}`));
  const { skippedFiles = [], verdict } = JSON.parse(out);
  return [verdict, ...skippedFiles.map(({ file }: { file: string }) => file.slice(folder.length + 1))].join(" ");
}

landingTest(
  "a skipped directory is named, and makes the check incomplete only if it has a log within reach",
  async () => {
    const [native, foreign] = [{ "run.jsonl": NATIVE }, { "run.log": callsTo(2, 3) }];
    for (const log of [NATIVE, callsTo(2, 3)]) {
      assertEquals(await replay({ ...native, "a/x.jsonl": log }), "incomplete a");
      assertEquals(await replay({ ...native, "a/b/x.jsonl": log }), "incomplete a");
      assertEquals(await replay({ ...foreign, "a/b/x.jsonl": log }), "incomplete a/b");
      assertEquals(await replay({ ...native, "a/b/c/x.jsonl": log }), "passed a");
      assertEquals(await replay({ ...foreign, ".a/x.jsonl": log }), "passed .a");
      for (const also of ["a", "./a/x.jsonl"]) {
        assertEquals(await replay({ ...native, "a/x.jsonl": log }, ["", also]), "passed");
      }
    }
    assertEquals(await replay({ ...native, "a/server.log": ["started"] }), "passed a");
  },
);

landingTest(
  "another Raft's run is incomplete without the file of a stated voter that has logged something",
  async () => {
    const followers = { "bob.log": callsTo(2), "carol.log": callsTo(3) };
    const { request, response, ...ends } = vote(2, 3);
    const laterVote = { ...ends, request: { ...request, term: 2 }, response: { ...response, term: 2 } };
    for (const line of [JSON.stringify(laterVote), "raftfold: applied 3 1 x"]) {
      assertEquals(await replay({ ...followers, "carol.log": [...callsTo(3), line] }), "incomplete", line);
    }
    // A leader may handle no call, and so never create its file.
    assertEquals(await replay(followers), "passed");
    for (const lines of [[], callsTo(), [...callsTo(), "raftfold: applied 1 1 x"]]) {
      const files = { ...followers, "alice.log": lines };
      for (const path of ["", "*.log"]) assertStringIncludes(await replay(files, [path]), "passed");
    }
  },
);

landingTest("no subset of a healthy cluster's logs gets a hint", () => {
  const cluster = new Processes().lead(1, "a");
  for (let i = 0; i < 120; i++) cluster.give(1 + i % 3, { type: "Tick", random: i / 120 }).settle();
  for (let subset = 1; subset < 8; subset++) {
    const { hints } = right(checkLog(linesOf(cluster).filter((_, i) => subset >> i & 1).flat()));
    // This host applies nothing.
    assertEquals(hints.filter(({ kind }) => kind !== "host-rule-4"), [], `subset ${subset}`);
  }
});

const JOURNAL_FORMS: Readonly<Record<string, (part: string, node: number, isPartial: boolean) => string>> = {
  json: (part, node, isPartial) => journalRecord(part, 0, node, isPartial),
  short: (part, node) => `Jan 01 00:00:00 a deno[${node}]: ${part}`,
  cat: (part) => part,
};

landingTest("the spaces that journald strips from the parts of a line never cause a violation", () => {
  for (const [lineMax, spaces] of [[49_152, 1], [49_152, 2], [49_152, 7], [8_192, 1], [8_192, 300]]) {
    for (let shift = 0; shift < times(12, 2); shift++) {
      const command = "x".repeat(shift) + "".padEnd(lineMax + 500, `ab${" ".repeat(spaces)}`);
      const logs = linesOf(new Processes().lead(1, command));
      for (const [name, save] of Object.entries(JOURNAL_FORMS)) {
        // Without prefixes, only the default limit shows that journald has split a line.
        if (name === "cat" && lineMax !== 49_152) continue;
        const saved = logs.flatMap((lines, node) =>
          wrapped(lines, lineMax).map((part) => save(part.trimEnd(), node, part.length === lineMax))
        );
        const { incompleteBecause = [], verdict } = right(checkLog(saved));
        const isExplained = (lineMax !== 49_152 || spaces > 2) && verdict === "incomplete" &&
          incompleteBecause.join().includes("stripped spaces");
        assert(verdict === "passed" || isExplained, `${[name, lineMax, spaces, shift]}: ${verdict}`);
      }
    }
  }
});

landingTest("a line from which journald has stripped no space is whole, with a priority or any limit", () => {
  const logs = linesOf(new Processes().lead(1, `set key ${"x".repeat(60_000)}`));
  for (const [lineMax, priority] of [[49_152, "<6>"], [1_500, ""], [50_500, ""]] as const) {
    const saved = logs.flatMap((lines, node) =>
      lines.flatMap((line) =>
        wrapped([priority + line], lineMax)
          .map((part, i) => journalRecord(part.slice(i === 0 ? priority.length : 0), 0, node, part.length === lineMax))
      )
    );
    assertEquals(right(checkLog(saved)).verdict, "passed", `${lineMax} ${priority}`);
  }
});

landingTest("export and fork keep the control characters of the data that they print", async () => {
  const applied = "raftfold: applied 1 1 set\x1fa";
  const root = writeFiles(tempDirectory(), [["run.jsonl", [...NATIVE, applied]]]);
  assertStringIncludes((await run("export", root, "--to", "log")).out, applied);
  const propose = '{"type":"Propose","entries":["a\u202e"]}';
  const forked = await run("fork", root, "--to", "log", "--at", "1", "--insert", `1:${propose}`);
  assertStringIncludes(forked.out, "a\u202e");
});

landingTest("control characters in a file's name or a property's message do not reach the terminal", async () => {
  const name = "\x9b2J\u202e" + (Deno.build.os === "windows" ? "" : "\x1b[2J\x07\r");
  const root = writeFiles(tempDirectory(), [
    [`logs/${name}.jsonl`, NATIVE],
    [`logs/${name}.log`, callsTo(2, 3)],
    ["check.js", [`export default () => ${JSON.stringify(name)};`]],
  ]);
  const commands = [["replay"], ["replay", name], ["shrink", "--check", `${root}/check.js`, "--out", `${root}/out`]];
  for (const command of commands) {
    const { err, out } = await run(...command, `${root}/logs`);
    assertStringIncludes(out + err, "2J");
    assertEquals((out + err).match(/[^\P{C}\n]/gu), null, command[0]);
  }
  const { recordings } = JSON.parse((await run("replay", "--json", `${root}/logs`)).out);
  assertEquals(recordings[0].name, `${root}/logs/${name}.jsonl`);
});
