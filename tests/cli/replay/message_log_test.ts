/** Every command accepts a message log, in any common encoding. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { testsThatNeed } from "../../support/permissions.ts";
import { ROOT, run } from "./command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";
import { doubleVote, Processes } from "../../logs/processes.ts";
import { saved } from "../../logs/recorded_runs.ts";

const test = testsThatNeed("read", "write");

const LOG = [
  '{"nodes":[1,2,3]}',
  '{"node":1,"at":120,"message":{"type":"Campaign"}}',
  '{"type":"RequestVote","from":1,"to":2,"term":1}',
  '{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}',
  '{"node":1,"type":"Propose","ticket":7,"entries":["SET a 1"]}',
  '{"type":"AppendResponse","from":2,"to":1,"term":1,"index":2}',
];

const INVALID_LOG = '{"type":"Append","from":1,"to":2,"term":1,"entries":[{"index":9}]}';

async function inFolder(body: (folder: string, log: string) => Promise<void>): Promise<void> {
  const folder = tempDirectory();
  await Deno.writeTextFile(`${folder}/log.jsonl`, `${LOG.join("\n")}\n`);
  await body(folder, `${folder}/log.jsonl`);
}

test("replay reports elections with their reasons, and commits", async () => {
  await inFolder(async (_, log) => {
    const { code, err, out } = await run("replay", log);
    assertEquals([code, err], [0, ""]);
    assertStringIncludes(out.split("\n")[0], "Partial check. Rules skipped because the log is partial");
    assertEquals(out.split("\n").slice(2, 6), [
      "  line 2: node 1 becomes candidate in term 1, no leader known: its host asked it to campaign",
      "  line 3: node 2 stays follower in term 1, no leader known: a RequestVote from 1 has a higher term",
      "  line 4: node 1 becomes leader in term 1, leader 1: a majority has voted for it",
      "  line 6: node 1 commits indexes 1 to 2",
    ]);
  });
});

test("replay shows the replies and changes for each line of a handwritten log", async () => {
  await inFolder(async (_, log) => {
    await Deno.writeTextFile(log, [LOG[0], LOG[2], LOG[2].replace('"from":1', '"from":3')].join("\n"));
    assertStringIncludes(
      (await run("replay", log)).out,
      `  Line by line:
    line 2: node 2 gets RequestVote and sends RequestVoteResponse to 1, term 1, granted: it has not voted in term 1, and node 1's log (0/0) is at least as up to date as its own (0/0)
      term 0 → 1, vote none → 1
    line 3: node 2 gets RequestVote and sends RequestVoteResponse to 3, term 1, refused: it has voted for node 1 in term 1
  At the end`,
    );
  });
});

landingTest("the commands take a directory of logs, or a pattern that the shell has not expanded", async () => {
  await inFolder(async (folder, log) => {
    await Deno.remove(log);
    for (const [to, from] of [[1, 2], [2, 3]]) {
      await Deno.mkdir(`${folder}/host${to}`);
      await Deno.writeTextFile(
        `${folder}/host${to}/node (${to}).log`,
        `type:MsgHeartbeat to:${to} from:${from} term:4`,
      );
    }
    await Deno.writeTextFile(`${folder}/notes.txt`, "no messages");
    for (const path of [folder, `${folder}/host?/node (*).log`, `${folder}/host*`]) {
      for (const command of ["replay", "explain"]) {
        assertStringIncludes((await run(command, path)).out, "both lead term 4", `${command} ${path}`);
      }
    }
    const { code, err } = await run("replay", `${folder}/other*.log`);
    assertEquals(code, 2);
    assertStringIncludes(err, "other*.log: there is no such file");
  });
});

test("replay says in which lines a node has committed", async () => {
  await inFolder(async (_, log) => {
    await Deno.writeTextFile(log, '{"nodes":[1]}\n{"type":"Campaign"}\n{"type":"Propose","entries":["a"]}\n');
    const { out } = await run("replay", log);
    assertStringIncludes(out, "  line 2: node 1 commits indexes 1 to 2, the last one in line 3\n");
  });
});

test("replay exits with 1 and names the line when a node refuses a message", async () => {
  await inFolder(async (_, log) => {
    await Deno.writeTextFile(log, `${INVALID_LOG}\n`, { append: true });
    const { code, out } = await run("replay", log);
    assertEquals(code, 1);
    assertStringIncludes(
      out,
      "  line 7: node 2 refuses Append from 1, term 1, [9/1] after 0/0, commit 0: entries out of order",
    );
    const json = await run("replay", log, "--json");
    const { recordings: [{ nodes, objections }], total } = JSON.parse(json.out);
    assertEquals([json.code, nodes[0].role, objections.count, total.elected], [1, "leader", 1, 1]);
  });
});

test("replay prints only the first and last events of a long log", async () => {
  await inFolder(async (_, log) => {
    const requests = new Array(100).fill('{"node":1,"type":"Propose","entries":["a"]}'); // there is no leader
    await Deno.writeTextFile(log, ['{"nodes":[1,2]}', ...requests].join("\n"));
    const { code, out } = await run("replay", log);
    const lines = out.split("\n").slice(1, 52).map((line) => line.split(":")[0]);
    assertEquals([code, lines.length, lines[0], lines[25], lines[50]], [
      0,
      51,
      "  line 2",
      "  … and 50 more",
      "  line 101",
    ]);
  });
});

test("replay shows each step of a short handwritten log, with the reason for a vote", async () => {
  const { out } = await run("replay", `${ROOT}/docs/examples/votes.jsonl`);
  assertStringIncludes(out, "line 2: node 3 gets RequestVote and sends RequestVoteResponse to 1, term 1, granted");
  assertStringIncludes(out, "term 0 → 1, vote none → 1");
  assertStringIncludes(out, "to 2, term 1, refused: it has voted for node 1 in term 1");
});

test("explain does not deny an entry to a node whose acknowledgement is in the log", async () => {
  await inFolder(async (_, log) => {
    const { out } = await run("explain", log, "--ticket", "7");
    assertStringIncludes(out, "Node 2 acknowledged the entry, but the input does not show how it received it.");
    assertEquals(out.includes("Node 2 does not have"), false);
  });
});

landingTest("explain, diff, fork, shrink and export take a message log", async () => {
  await inFolder(async (folder, log) => {
    const explained = await run("explain", log);
    assertStringIncludes(explained.out, "Node 2 votes for it (received in step 4).");
    assertStringIncludes((await run("explain", log, "--ticket", "7")).out, "The entry is committed");
    assertEquals((await run("diff", log, log)).code, 0);

    const forked = await run("fork", log, "--at", "3", "--drop", "4", "--out", `${folder}/other`);
    assertStringIncludes(forked.out, "At the end node 1 is candidate");
    assertEquals((await run("diff", log, `${folder}/other`)).code, 1);

    await Deno.writeTextFile(
      `${folder}/check.js`,
      "export default ({ after }) => after.role === 'leader' ? 'there is a leader' : null;",
    );
    const shrunk = await run("shrink", log, "--check", `${folder}/check.js`, "--out", `${folder}/found`);
    assertEquals(shrunk.code, 0, shrunk.err);

    const copy = `${folder}/copy.jsonl`;
    assertEquals((await run("export", log, "--to", "log", "--out", copy)).code, 0);
    // The copy also lists the messages that nodes send to themselves, so its message count differs.
    assertEquals((await run("explain", copy)).out.split("Safety")[0], explained.out.split("Safety")[0]);
  });
});

landingTest("per-node logs are merged into one timeline", async () => {
  await inFolder(async (folder) => {
    const own = (id: number): readonly string[] =>
      LOG.filter((line) => !line.includes(`"${id === 1 ? "to" : "node"}":${3 - id}`));
    await Deno.mkdir(`${folder}/hosts`);
    await Deno.writeTextFile(`${folder}/hosts/1.jsonl`, own(1).join("\n"));
    await Deno.writeTextFile(`${folder}/hosts/2.jsonl`, [LOG[0], LOG[2]].join("\n"));
    const { code, err, out } = await run("explain", `${folder}/hosts`);
    assertEquals([code, err], [0, ""]);
    assertStringIncludes(out, "steps of nodes 1 and 2");
    assertStringIncludes(out, "Node 2 votes for it");
    const replayed = await run("replay", `${folder}/hosts`);
    assertEquals([replayed.code, replayed.err], [0, ""]);
    assertStringIncludes(replayed.out, `${folder}/hosts/2.jsonl: 1 message to node 2`);
    const twice = await run("explain", `${folder}/hosts/1.jsonl`, `${folder}/hosts/1.jsonl`);
    assertStringIncludes(twice.err, "this is another recording of node 1");
  });
});

/** Ways in which editors and shells save text. */
const ENCODINGS: Readonly<
  Record<string, (text: string) => Uint8Array<ArrayBuffer> | Promise<Uint8Array<ArrayBuffer>>>
> = {
  "with a byte-order mark": (text) => new TextEncoder().encode(`\ufeff${text}`),
  "in Windows": (text) => new TextEncoder().encode(text.replaceAll("\n", "\r\n")),
  "by PowerShell": (text) => utf16(`\ufeff${text.replaceAll("\n", "\r\n")}`),
  "with empty lines": (text) => new TextEncoder().encode(`\n \n${text.replaceAll("\n", "\n\n")}\n`),
  "without an end of the last line": (text) => new TextEncoder().encode(text.trimEnd()),
  "with gzip": async (text) => {
    const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("gzip"));
    return new Uint8Array(await new Response(stream).arrayBuffer());
  },
};

function utf16(text: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(Uint16Array.from(text, (character) => character.charCodeAt(0)).buffer);
}

for (const [how, save] of Object.entries(ENCODINGS)) {
  landingTest(`a message log and a recording that were saved ${how} are read as before`, async () => {
    await inFolder(async (folder, log) => {
      await run("export", log, "--out", `${folder}/all`);
      for (const path of [log, `${folder}/all/node-1.jsonl`]) {
        const before = await run("explain", path);
        await Deno.writeFile(path, await save(await Deno.readTextFile(path)));
        const after = await run("explain", path);
        // Blank lines shift line numbers.
        assertEquals(
          JSON.stringify(after).replace(/(line |jsonl:)\d+/gi, ""),
          JSON.stringify(before).replace(/(line |jsonl:)\d+/gi, ""),
        );
      }
    });
  });
}

test("replay and explain report a violation in a foreign log, and only replay fails", async () => {
  await inFolder(async (_, log) => {
    assertEquals(JSON.parse((await run("replay", log, "--json")).out).violations, []);
    assertStringIncludes((await run("replay", log)).out, "No safety violation is provable");
    await Deno.writeTextFile(log, "starting\ntype:MsgHeartbeat to:2 from:1 term:4\ntype:MsgApp to:2 from:3 term:4\n");
    for (const [command, code] of [["replay", 1], ["explain", 0]] as const) {
      const [text, json] = [await run(command, log), await run(command, log, "--json")];
      assertStringIncludes(text.out, "skipped 1 line.");
      assertStringIncludes(text.out, `${log}:3: violation of Raft §5.2 (two-leaders): nodes 1 and 3 both lead term 4.`);
      const [{ evidence, line, rule }] = JSON.parse(json.out).violations;
      assertEquals([text.code, json.code, line, rule, evidence[0].line], [code, code, 3, "two-leaders", 2]);
    }
  });
});

test("replay says why a message was ignored", async () => {
  await inFolder(async (_, log) => {
    await Deno.writeTextFile(log, [LOG[0], LOG[1], LOG[1], LOG[3]].join("\n"));
    const { out } = await run("replay", log);
    assertStringIncludes(
      out,
      "line 4: node 1 ignores RequestVoteResponse from 2, term 1, granted: it is already in term 2",
    );
  });
});

test("a failing replay shows its first violation on the first screen, also after a log that passes", async () => {
  const faulty = doubleVote((cluster) => cluster.restart(3, "n3", { vote: O.none }));
  const correct = new Processes("a").lead(3, "a").files;
  const { code, out } = await run("replay", saved(new Map([...correct, ...faulty])));
  assertEquals(code, 1);
  assertMatch(out.split("\n").slice(0, 10).join("\n"), /restarts without the vote[^]*violation of Raft/);
});
