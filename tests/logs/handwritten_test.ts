/** The shorthand of handwritten logs, and their comparison with the reducer. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { LogReader } from "../../effects/logs/native/log_reader.ts";
import { checkLog, foldLog } from "../../effects/logs/public.ts";
import { createCluster } from "../../effects/testing/cluster/mod.ts";
import { left, right } from "../support/either.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const HEADER = '{"nodes":[1,2,3]}';
const campaign = (node: number): string => JSON.stringify({ node, type: "Campaign" });
const request = (from: number, to: number): string => JSON.stringify({ type: "RequestVote", from, to, term: 1 });
const vote = (from: number, to: number): string =>
  JSON.stringify({ type: "RequestVoteResponse", from, to, term: 1, granted: true });

function violations(...lines: readonly string[]): readonly string[] {
  return right(checkLog(lines)).violations.map(({ line, rule }) => `${line} ${rule}`);
}

describe("a handwritten log", () => {
  it("may be a commented array with the paper's names, a tick count and JSON commands", () => {
    const log = `# An election and one write
      [ ${HEADER}, /* node 1
        times out */ {"node":1, "type":"Tick", "count":10},
        {"to":2, "type":"RequestVote", "candidateId":1, "term":1, "lastLogIndex":0, "lastLogTerm":0},
        {"to":1, "type":"RequestVoteReply", "from":2, "term":1, "voteGranted":true},
        {
          "node":1, "type":"Propose", // a client writes
          "entries":[{"type":"set", "url":"//a#}"}]
        },
        {"to":2, "type":"AppendEntries", "leaderId":1, "term":1, "prevLogIndex":0, "prevLogTerm":0, "leaderCommit":0,
         "entries":["", {"term":1, "command":{"type":"set", "url":"//a#}"}}]},
        {"to":1, "type":"AppendEntriesResponse", "from":2, "term":1, "success":true} ]`;
    const nodes = right(foldLog(log));
    assertEquals(nodes.get(1)?.commit, 2);
    for (const id of [1, 2]) {
      assertEquals(new TextDecoder().decode(nodes.get(id)?.log.at(2).data), '{"type":"set","url":"//a#}"}');
    }
    assertEquals(right(checkLog(log)).violations, []);
  });

  it("is refused at its first line if the header is not valid JSON or has no list of nodes", () => {
    const ack = '{"type":"AppendResponse","from":2,"to":1,"term":1,"index":1}';
    const log = [HEADER, campaign(1), vote(2, 1), ack].join("\n");
    const mistyped = [
      log.replaceAll('"', "'"),
      log.replace(/"(\w+)":/g, "$1: "),
      log.replace(/"(\w+)"/g, "“$1”"),
      log.replaceAll(":", ":\u00a0"),
      log.replace("[1,2,3]", "3"),
      log.replace("nodes", "Nodes"),
      log.replace(/^/gm, "> "),
      log.replace(/^/gm, "1. "),
    ];
    for (const text of mistyped) {
      const result = checkLog(text);
      assertStringIncludes(E.isLeft(result) ? result.left.message : "accepted", "log:1: ", text);
    }
  });

  it("is not assumed if another implementation starts its RPCs with the size of its cluster", () => {
    const rpc = '{"type":"RequestVote","to":2,"term":1,"candidateId":1,"lastLogIndex":0,"lastLogTerm":0}';
    assertEquals(right(checkLog(['{"nodes":3}', rpc])).format, "figure-2");
  });

  it("says that the reducer's replies need a header", () => {
    assertStringIncludes(
      right(checkLog([campaign(1), vote(2, 1)])).notes.join(),
      "Add one to see the reducer's replies",
    );
  });

  it("may include the candidate's own vote", () => {
    const ack = '{"type":"AppendResponse","from":2,"to":1,"term":1,"index":1}';
    assertEquals(right(foldLog([HEADER, campaign(1), vote(1, 1), vote(2, 1), ack])).get(1)?.commit, 1);
  });

  it('may name the node of a local message with "to"', () => {
    assertEquals(right(foldLog([HEADER, '{"type":"Campaign","to":2}'])).get(2)?.role, "candidate");
  });

  it("has its dates read as UTC unless they have an offset", () => {
    for (const at of ["2026-01-31T12:00", "2026/01/31 12:00:00", "2026-01-31T13:00:00+01:00"]) {
      assertEquals(
        new LogReader("log").take(JSON.stringify({ at, type: "Tick" })).at(-1)?.at,
        Date.UTC(2026, 0, 31, 12),
      );
    }
  });

  it("may be in a Markdown fence, and is never read as another format", () => {
    const log = [HEADER, campaign(1), campaign(3), request(1, 2), request(3, 2), vote(2, 1), vote(2, 3)];
    assertEquals(violations("```jsonl", ...log, "```")[0], "8 two-votes");
    const quoted = log.map((line) => line.replace(/(?<=(?:node|from|to)":|[[,])\d/g, '"$&"'));
    for (const from of [0, 1, 3]) assertEquals(violations(...quoted.slice(from)), violations(...log.slice(from)));
    const result = checkLog(["My log:", ...log]);
    assertStringIncludes(E.isLeft(result) ? result.left.message : "no error", "log:1: ");
  });

  it("may write types in any case, and have extra fields that are not Raft's", () => {
    const lines = [
      '{"type":"campaign","why":"timeout"}',
      '{"message":{"type":"PROPOSE","entries":["a"],"client":7},"seq":2}',
    ];
    for (const header of ['{"nodes":["1"],"title":"a write"}', ""]) {
      assertEquals(right(foldLog([header, ...lines])).get(1)?.commit, 2);
      assertStringIncludes(right(checkLog([header, ...lines])).notes.join(), '"client" is ignored, first on line 3');
    }
    const result = checkLog([HEADER, '{"type":"AppendResponse","from":2,"to":1,"term":1,"index":1,"reject":true}']);
    assertStringIncludes(E.isLeft(result) ? result.left.message : "no error", '"reject" is invalid');
  });

  it("gets a hint if nothing starts an election", () => {
    assertEquals(right(checkLog([HEADER, request(1, 2)])).notes, []);
    assertStringIncludes(right(checkLog([HEADER, request(1, 2), vote(2, 1)])).notes[0], '"type":"Campaign"');
  });
});

describe("the comparison with the reducer", () => {
  it("finds two leaders, whether they are elected or only send messages", () => {
    const first = [HEADER, campaign(1), vote(2, 1)];
    assertEquals(violations(...first, campaign(3), vote(2, 3)), ["5 two-votes", "5 two-leaders"]);
    assertEquals(violations(...first, '{"type":"Heartbeat","from":3,"to":2,"term":1}'), ["4 two-leaders"]);
  });

  it("reports a logged vote that the reducer refused", () => {
    const lines = [HEADER, campaign(1), campaign(2), request(1, 2), vote(2, 1)];
    assertEquals(violations(...lines), ["5 contradicts-reducer"]);
    assertStringIncludes(right(checkLog(lines)).violations[0].reducer ?? "", "term 1, refused");
  });

  it("runs the invariants", () => {
    const header = '{"nodes":[{"id":1,"term":1,"log":["a"]},{"id":2,"term":1,"log":["b"]}]}';
    assertEquals(violations(header, campaign(1)), ["1 invariant"]);
    assertStringIncludes(right(checkLog([header, campaign(1)])).violations[0].message, 'has 1/1 normal "b"');
    // Without a header the initial state is a guess, so a later state cannot contradict it.
    assertEquals(violations(campaign(1), '{"node":1,"state":{"term":1,"log":["a"]}}'), []);
  });

  it("does not blame a leader whose own recording lacks its last steps", () => {
    const elected = createCluster(3).elect(1);
    const flushed = elected.messageLog().split("\n").length - 2;
    const [header, ...lines] = elected.propose("a").tick(3).messageLog().trim().split("\n");
    const merged = lines.map((line, at) => ({ ...JSON.parse(line), at })).filter(({ at, node }) =>
      node !== 1 || at < flushed
    );
    const report = right(checkLog([header, ...merged.map((line) => JSON.stringify(line))]));
    assertEquals(report.violations, []);
    assertStringIncludes(report.skippedRules[0].reason, "inputs of node 1 may be missing");
  });

  it("accepts a merged log in which a message precedes its send, but not one that is never sent", () => {
    const [header, ...untimed] = createCluster(3).elect(1).propose("a").tick(3).messageLog().trim().split("\n");
    const lines = untimed.map((line) => line.replace("{", '{"at":0,'));
    const [sent, received] = ['"Propose"', '"Append"'].map((type) =>
      lines.findIndex((line) => line.includes(type) && line.includes('"a"'))
    );
    assertEquals(violations(header, ...lines.toSpliced(received, 1).toSpliced(sent, 0, lines[received])), []);
    const edited = lines.with(received, lines[received].replace('"commit":1', '"commit":0'));
    assertEquals(violations(header, ...edited), [`${received + 2} contradicts-reducer`]);
  });

  it("reports an edited line of a recorded log, but not a missing beginning", LANDING, () => {
    const lines = createCluster(3).elect(1).propose("a").tick(3).messageLog().split("\n");
    const at = lines.findLastIndex((line) => line.includes('"Heartbeat"'));
    assertEquals(violations(...lines.with(at, lines[at].replace('"read":null', '"read":7'))), [
      `${at + 1} contradicts-reducer`,
    ]);
    for (let cut = 1; cut < at; cut++) assertEquals(violations(lines[0], ...lines.slice(cut)), [], `from ${cut}`);
  });
});

Deno.test("an error suggests the option that was meant, and names only the file's line", () => {
  const errorIn = (...lines: string[]): string => left(checkLog(lines)).message;
  assertMatch(errorIn('{"nodes":[1],"options":{"prevote":true}}'), /did you mean "preVote"\?/);
  assertMatch(errorIn('{"nodes":[1],"prevote":true}'), /Did you mean "options":\{"preVote":/);
  assertMatch(errorIn('{"nodes":[1]}', '{"node":1,}'), /^log:2: invalid JSON (?!.*line)/);
});

Deno.test("a response is partial because its request was not delivered, although a line sends it", () => {
  const response = '{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}';
  const { skippedRules } = right(checkLog(['{"nodes":[1,2,3]}', '{"node":1,"type":"Campaign"}', response]));
  assertMatch(skippedRules[0].reason, /line 3 is a response, but no line delivers the request to its sender/);
});
