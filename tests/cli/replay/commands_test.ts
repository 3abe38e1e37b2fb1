/** Output and exit codes of the replay commands. */
import { assert, assertArrayIncludes, assertEquals, assertStringIncludes } from "@std/assert";
import { landingTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { recordOn, singleNodeRun } from "../../recording/node_runs.ts";
import { sealed } from "../../recording/sealed_lines.ts";
import { corruptChecksum, inFolder, ROOT, run } from "./command_line.ts";
import { runDeno } from "../../support/process.ts";

const test = testsThatNeed("read", "write");

test("replay summarizes each node and the total", async () => {
  await inFolder(async (folder) => {
    const { code, out } = await run("replay", `${folder}/cut`);
    assertEquals(code, 0);
    assertStringIncludes(out, "/2.jsonl: node 2, 1 run, ");
    assertStringIncludes(
      out,
      "  terms 0 to 2, 1 election won, 5 entries committed\n  campaigned because of election timeout (1)",
    );
    assert(/\nelections +2 won\n/.test(out), out);
  });
});

test("replay --with reports the first diverging step field by field", async () => {
  await inFolder(async (folder) => {
    const args = ["replay", `${folder}/cut/3.jsonl`, "--with", `${folder}/second_vote.js`];
    const { code, out } = await run(...args);
    assertEquals(code, 1);
    assert(
      /run 1 of node 3, step \d+ \(RequestVote\): the state differs from the recording/.test(out),
      out,
    );
    assertStringIncludes(out, "input: RequestVote from 2, term 2, log to 3/1");
    assertStringIncludes(out, "node.vote: expected 2, but it is 1 (before: 1)");
    const { recordings } = JSON.parse((await run(...args, "--json")).out);
    assertEquals(recordings[0].differences[0].differences, [{ path: "node.vote", before: 1, expected: 2, actual: 1 }]);
  });
});

test("replay shows this version's outcome for a recording from another version", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/2.jsonl`;
    await corruptChecksum(path);
    const { code, out } = await run("replay", path);
    assertEquals(code, 1);
    assertStringIncludes(out, "input: Tick");
    assertStringIncludes(out, "the outcome with this version");
    assertStringIncludes(out, "electionElapsed: 0 → 1");
    for (const args of [["fork", path, "--at", "3"], ["diff", path, `${folder}/crashed/2.jsonl`], ["explain", path]]) {
      const refused = await run(...args);
      assertEquals(refused.code, 1);
      assertStringIncludes(refused.err, "differs from the recording");
      if (args[0] === "explain") assertStringIncludes(refused.err, "replay --with <module>");
    }
  });
});

landingTest("explain describes the overview, a term, an index and a step", async () => {
  await inFolder(async (folder) => {
    const all = await run("explain", `${folder}/cut`);
    assertEquals(all.code, 0);
    assertStringIncludes(all.out, "Leadership\n  170 steps of nodes 1, 2 and 3");
    assertStringIncludes(all.out, "\n\nOther anomalies\n  1 proposed entry was discarded");
    assertStringIncludes(
      (await run("explain", `${folder}/cut`, "--term", "2")).out,
      "Node 2 leads term 2 from step 75 on",
    );
    assertStringIncludes(
      (await run("explain", `${folder}/cut`, "--index", "4")).out,
      "The entry is not committed anywhere",
    );
    assertStringIncludes((await run("explain", `${folder}/cut`, "--step", "65")).out, "It becomes candidate in term 2");
    assertStringIncludes((await run("explain", `${folder}/cut`, "--step", "2:16")).out, "Step 65 ");
    const { chapters, nodes, steps } = JSON.parse((await run("explain", `${folder}/cut`, "--json", "--term", "2")).out);
    assertEquals([nodes, steps, chapters.length], [[1, 2, 3], 170, 1]);
    assertEquals(chapters[0].sentences[1].steps, [65]);
  });
});

landingTest("diff finds the step at which two recordings diverge", async () => {
  await inFolder(async (folder) => {
    const [cut, crashed] = [`${folder}/cut/2.jsonl`, `${folder}/crashed/2.jsonl`];
    assertEquals(await run("diff", cut, cut), { code: 0, out: "no difference", err: "" });
    const { code, out } = await run("diff", cut, crashed);
    assertEquals(code, 1);
    assertStringIncludes(out, "run 1 of node 2: ");
    assertStringIncludes(out, "ends before step ");
    const json = JSON.parse((await run("diff", cut, crashed, "--json")).out);
    assertEquals([json.same, json.node, json.run, json.what], [false, 2, 1, "length"]);
    assertEquals(JSON.parse((await run("diff", cut, cut, "--json")).out).same, true);
  });
});

landingTest("diff compares two versions on one recording", async () => {
  await inFolder(async (folder) => {
    const [path, other] = [`${folder}/cut/3.jsonl`, `${folder}/second_vote.js`];
    const { code, out } = await run("diff", path, "--with", other);
    assertEquals(code, 1);
    assertStringIncludes(out, "node.vote: 2 | 1 (before the step: 1)");
    assertEquals((await run("diff", path, "--with", `${ROOT}/core/mod.ts`)).code, 0);
    assertEquals((await run("diff", path, "--with", `${folder}/check.js`)).code, 2);
    assertEquals((await run("diff", path, "--with", `${folder}/nothing.js`)).code, 2);
  });
});

landingTest("fork writes a recording that replays", async () => {
  await inFolder(async (folder) => {
    const [path, out] = [`${folder}/cut/1.jsonl`, `${folder}/forked/one.jsonl`];
    const tick = '{"type":"Tick","random":0.5}';
    const forked = await run(
      "fork",
      path,
      "--at",
      "20",
      "--drop",
      "21,22",
      "--insert",
      tick,
      "--edit",
      `23=${tick}`,
      "--out",
      out,
    );
    assertEquals([forked.code, forked.err], [0, ""]);
    assertEquals((await run("replay", out)).code, 0);
    const parted = JSON.parse((await run("diff", path, out, "--json")).out);
    assertEquals([parted.step, parted.what], [21, "input"]);
    const printed = await run("fork", path, "--at", "20");
    await Deno.writeTextFile(out, printed.out);
    assertEquals((await run("diff", path, out)).code, 0);
  });
});

landingTest("fork continues a whole cluster", async () => {
  await inFolder(async (folder) => {
    const out = `${folder}/forked`;
    const campaign = '3:{"type":"Campaign"}';
    const forked = await run("fork", `${folder}/cut`, "--at", "60", "--insert", campaign, "--out", out, "--json");
    assertEquals(forked.code, 0);
    const { diverged, files, nodes } = JSON.parse(forked.out);
    assertEquals(files.length, 3);
    assertArrayIncludes(diverged, [3]);
    assertEquals(nodes.length, 3);
    assertEquals((await run("replay", out)).code, 0);
    const { out: said } = await run("explain", out, "--term", "2");
    assertStringIncludes(said, "Node 3 campaigns in step");
    assertStringIncludes(
      (await run("fork", `${folder}/cut`, "--at", "60", "--out", out)).out,
      "Every node received the same inputs as in the recording.",
    );
  });
});

landingTest(
  "shrink writes a replayable recording, and a test that fails with the property's message",
  async () => {
    await inFolder(async (folder) => {
      const out = `${folder}/found/vote`;
      const args = ["shrink", `${folder}/cut/3.jsonl`, "--check", `${folder}/check.js`, "--out", out, "--module", ROOT];
      const { code, out: said, err } = await run(...args);
      assertEquals([code, err], [0, ""]);
      assert(
        /^1 input of 1 node, after \d+ tries: node 2 has a vote\n {2}3 ← RequestVote from 2, term \d+, log to /.test(
          said,
        ),
        said,
      );
      assertEquals((await run("replay", `${out}.jsonl`)).code, 0);
      const failing = await programOf(`${out}_test.ts`);
      assertEquals(failing.code, 1);
      assertStringIncludes(failing.out, "step 1 of node 3: node 2 has a vote");
      await Deno.writeTextFile(`${folder}/check.js`, "export default function check(_step) { return null; }");
      assertEquals((await programOf(`${out}_test.ts`)).code, 0);
      await Deno.writeTextFile(`${folder}/holds.js`, "export default function check(_step) { return null; }");
      const nothing = await run("shrink", `${folder}/cut/3.jsonl`, "--check", `${folder}/holds.js`);
      assertEquals(nothing.code, 1);
      assertStringIncludes(nothing.err, "Nothing in these recordings violates the property.");
    });
  },
);

landingTest(
  "shrink minimizes a difference between two reducers, and a violation of a cluster-wide check",
  async () => {
    await inFolder(async (folder) => {
      const out = `${folder}/versions`;
      const versions = [
        "shrink",
        `${folder}/cut/3.jsonl`,
        "--with",
        `${folder}/second_vote.js`,
        "--out",
        out,
        "--module",
        ROOT,
        "--json",
      ];
      const { code, out: json } = await run(...versions);
      assertEquals(code, 0);
      const { inputs, recordings, sentence } = JSON.parse(json);
      assertEquals([inputs.length, recordings], [2, [`${out}.jsonl`]]);
      assertStringIncludes(sentence, "node.vote");
      assertEquals((await programOf(`${out}_test.ts`)).code, 1);
      const odd = await run(
        "shrink",
        `${folder}/cut/1.jsonl`,
        `${folder}/cut/2.jsonl`,
        "--check",
        `${folder}/nothing.js`,
      );
      assertEquals(odd.code, 2);
      await Deno.writeTextFile(
        `${folder}/cluster.js`,
        `
      import { Violation } from "${import.meta.resolve("../../../effects/testing/invariants/mod.ts")}";
      export default () => ({ name: "quiet", stepped({ host, after }) {
        if (after.role === "leader" && after.term === 2) throw new Violation("quiet", \`\${host.id} leads\`);
      } });`,
      );
      const paths = [1, 2, 3].map((id) => `${folder}/cut/${id}.jsonl`);
      const cluster = await run(
        "shrink",
        ...paths,
        "--check",
        `${folder}/cluster.js`,
        "--out",
        out,
        "--module",
        ROOT,
        "--json",
      );
      assertEquals(cluster.code, 0);
      const found = JSON.parse(cluster.out);
      assertEquals(found.sentence, "quiet: 2 leads");
      assert(found.inputs.length <= 40, JSON.stringify(found.inputs));
      const failing = await programOf(`${out}_test.ts`);
      assertEquals(failing.code, 1);
      assertStringIncludes(failing.out, "quiet: 2 leads");
    });
  },
);

landingTest("export draws a range of steps as a diagram, and writes JSON Lines", async () => {
  await inFolder(async (folder) => {
    const drawn = await run("export", `${folder}/cut`, "--to", "mermaid", "--from", "65", "--to-step", "75");
    assertEquals(drawn.code, 0);
    assertEquals(drawn.out.split("\n")[0], "sequenceDiagram");
    assertStringIncludes(drawn.out, "Note over n2: 65. becomes candidate");
    const file = `${folder}/story.mmd`;
    assertEquals((await run("export", `${folder}/cut`, "--to", "mermaid", "--out", file)).code, 0);
    assertEquals((await Deno.readTextFile(file)).split("\n")[0], "sequenceDiagram");
    const lines = await run("export", `${folder}/cut/1.jsonl`);
    assertEquals([lines.code, lines.out.split("\n")[0]], [0, '{"recording":{"major":1,"minor":11}}']);
    for (const args of [["--to", "svg"], ["--to", "mermaid", "--from", "999"], ["--to", "mermaid", "--from", "x"]]) {
      assertEquals((await run("export", `${folder}/cut`, ...args)).code, 2);
    }
  });
});

landingTest("every command fails on unreadable input and names the position", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/1.jsonl`;
    const text = await Deno.readTextFile(path);
    const lines = text.split("\n");
    const [one, two] = lines.flatMap((line, i) => i > 30 && line.startsWith('{"step"') ? [i] : []);
    const ends = ['{"end":{"before":0},"text":"00000000"}', '{"complete":true,"skippable":true,"text":"00000000"}'];
    const damages: readonly (readonly [string, string])[] = [
      ["", "the file is empty"],
      [text.slice(0, text.length / 2), ":"],
      [lines.slice(0, 40).join("\n"), "truncated"],
      [lines.toSpliced(one, 1).join("\n"), '"text" checksum differs'],
      [sealed(lines.toSpliced(one, 1)).join("\n"), "there are no steps before these hashes"],
      [sealed(lines.with(one, lines[two]).with(two, lines[one])).join("\n"), "was expected here"],
      [text.replace('"major":1', '"major":2'), "is newer than"],
      [
        sealed(text.replace('"version":{"major":1', '"version":{"major":9').split("\n")).join("\n"),
        "segment format 9.0 is newer than 1.x",
      ],
      [sealed([...lines.slice(0, 3), ...ends]).join("\n"), "holds no steps"],
      ["nothing to see here", "no Raft messages found"],
    ];
    for (const [damaged, message] of damages) {
      await Deno.writeTextFile(path, damaged);
      for (const args of commandsOn(path, folder)) {
        const { code, err } = await run(...args);
        assertEquals(code, 2, `${args[0]} of ${JSON.stringify(damaged.slice(0, 60))}: ${err}`);
        assertStringIncludes(err, "1.jsonl");
        assertStringIncludes(err, message);
      }
    }
    await Deno.remove(path);
    for (const args of commandsOn(path, folder)) assertEquals((await run(...args)).code, 2, args[0]);
  });
});

landingTest("a flipped bit anywhere in a binary recording fails every command", async () => {
  await inFolder(async (folder) => {
    await recordOn(systemDisk(`${folder}/binary`), [singleNodeRun({ commands: 30 })]);
    const path = `${folder}/binary/00000001.recording`;
    const sound = await Deno.readFile(path);
    for (let at = 0; at < sound.length; at += 61) {
      await Deno.writeFile(path, sound.with(at, sound[at] ^ (1 << (at % 8))));
      const [args] = commandsOn(`${folder}/binary`, folder).slice(at % 5);
      const { code, err } = await run(...args);
      assertEquals(code, 2, `byte ${at}, ${args[0]}`);
      assertStringIncludes(err, `${folder}/binary`);
    }
    await Deno.writeFile(path, sound);
    for (const args of commandsOn(`${folder}/binary`, folder)) {
      assertEquals((await run(...args)).code, args[0] === "shrink" ? 1 : 0, args[0]); // nobody votes for node 2 in it
    }
  });
});

landingTest("usage errors have an explanatory message", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/1.jsonl`;
    for (
      const [args, message] of [
        [["fork", path, "--at", "x"], '"x" is not an integer'],
        [["fork", path, "--at", "9999"], "Step 9999 is out of range"],
        [["fork", path, "--at", "5", "--drop", "3"], "Step 3 cannot be changed"],
        [["fork", path, "--at", "5", "--insert", "{"], "invalid JSON"],
        [["fork", path, "--at", "5", "--insert", '{"type":"Tock"}'], "invalid message"],
        [["fork", path, "--at", "5", "--insert", '{"type":"Applied","index":-1}'], '"index" is invalid'],
        [["fork", path, "--at", "5", "--edit", "6:x"], "as in 12={…}"],
        [["fork", `${folder}/cut`, "--at", "5"], "requires an output directory. Pass one with --out"],
        [["fork", `${folder}/cut`, "--at", "5", "--out", folder, "--insert", "{}"], "as in 2:{…}"],
        [["diff", path], "Pass two recordings, or one recording and another reducer version"],
        [["diff", path, `${folder}/cut/2.jsonl`], "and"],
        [["explain", path, "--run", "foo"], "--run <name> applies only to logs of tests"],
        [["export", path, "--from", "3"], "--from and --to-step require --to mermaid"],
        [["export", path, "--to", "jsonl", "--to-step", "3"], "--from and --to-step require --to mermaid"],
        [["fork", path, "--at", "5", "--run", "7"], "there is no run 7. The recording has runs 1 (steps 1 to "],
        [["shrink", path, "--check", `${folder}/check.js`, "--run", "7"], "there is no run 7."],
        [["fork", `${folder}/cut`, "--at", "5", "--run", "1", "--out", folder], "several were given"],
        [["explain", path, "--index", "0"], "the first index is 1"],
        [["explain", path, "--index", "1", "--term", "1"], "Use only one of"],
        [["shrink", path], "Pass a property with --check"],
        [["shrink", path, "--check", `${folder}/second_vote.js`], "neither a function nor a check"],
      ] as const
    ) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, `${args.join(" ")}: ${err}`);
      assertStringIncludes(err, message);
    }
  });
});

landingTest("explain exits with 1 and lists what exists when the subject is not found", async () => {
  await inFolder(async (folder) => {
    for (
      const [args, message] of [
        [["--index", "999999"], "no recorded node held index 999999; the highest index is "],
        [["--term", "99"], "no node campaigned for or led term 99; these recordings contain terms 1 to 2"],
        [["--step", "0"], "there is no step 0; these recordings contain steps 1 to 170"],
        [["--step", "999999"], "there is no step 999999; these recordings contain steps 1 to 170"],
        [["--step", "2:999"], "node 2 has no step 999 in these recordings; its recorded steps are 1 to "],
        [["--step", "7:1"], "there is no node 7; these are recordings of nodes 1, 2 and 3"],
      ] as const
    ) {
      const { code, err, out } = await run("explain", `${folder}/cut`, ...args);
      assertEquals([code, out], [1, ""], args.join(" "));
      assertStringIncludes(err, message);
    }
  });
});

test("every command reports a directory without recordings the same way", async () => {
  await inFolder(async (folder) => {
    const empty = `${folder}/empty`;
    await Deno.mkdir(empty);
    for (const args of [["replay", empty], ["replay", `${folder}/cut`, empty], ...commandsOn(empty, folder)]) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, args[0]);
      assertStringIncludes(err, `${empty}: there is no recording in this folder.`);
    }
  });
});

test("a cluster's data directory resolves to its nodes' recordings", async () => {
  await inFolder(async (folder) => {
    const recording = `${folder}/data/1/recording`;
    await recordOn(systemDisk(recording), [singleNodeRun({ commands: 3 })]);
    await Deno.mkdir(`${folder}/data/1/raft`);
    await Deno.mkdir(`${folder}/data/2/raft`, { recursive: true }); // it does not record
    const [named, found] = [await run("explain", recording), await run("explain", `${folder}/data`)];
    assertEquals([found.code, found.out], [0, named.out]);
  });
});

test("help text is wrapped only once", async () => {
  for (
    const name of ["replay", "explain", "diff", "fork", "shrink", "export", "view", "demo", "simulate", "explore"]
  ) {
    const [, description = ""] = (await run(name, "--help")).out.split("\n\n");
    const lines = description.split("\n");
    lines.slice(0, -1).forEach((line, i) => {
      const [next] = lines[i + 1].split(" ");
      assert(line.trimEnd().length + 1 + next.length > 95, `${name}: ${line}`);
    });
  }
});

test("every command's help has usage and examples", async () => {
  for (const name of ["replay", "explain", "diff", "fork", "shrink", "export"]) {
    const { code, out } = await run(name, "--help");
    assertEquals(code, 0);
    assertStringIncludes(out, "Examples:");
    assertStringIncludes(out, "--json");
  }
});

function commandsOn(path: string, folder: string): readonly (readonly string[])[] {
  return [
    ["explain", path],
    ["diff", path, path],
    ["fork", path, "--at", "3"],
    ["shrink", path, "--check", `${folder}/check.js`, "--out", `${folder}/never`],
    ["export", path, "--to", "mermaid"],
  ];
}

async function programOf(file: string): Promise<{ readonly code: number; readonly out: string }> {
  const args = ["test", "--no-check", "--allow-read", "--config", `${ROOT}/deno.json`, file];
  const { code, stdout, stderr } = await runDeno(args);
  return { code, out: `${stdout}${stderr}` };
}
