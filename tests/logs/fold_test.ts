/** Folding handwritten logs, and the errors for invalid ones. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { bootstrap, DEFAULT_OPTIONS } from "../../core/mod.ts";
import { foldLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";

const CAMPAIGN = '{"node":1,"message":{"type":"Campaign"}}';
const VOTE = '{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}';
const OWN_VOTE = '{"type":"RequestVoteResponse","from":1,"to":1,"term":1,"granted":true}';

/** Roles, terms and commit indexes of the nodes after a log. */
function states(...lines: readonly string[]): Record<number, string> {
  const nodes = right(foldLog(lines));
  return Object.fromEntries([...nodes].map(([id, { commit, role, term }]) => [id, `${role} ${term} ${commit}`]));
}

function foldError(...lines: readonly string[]): string {
  const folded = foldLog(lines);
  assert(E.isLeft(folded), "it was folded");
  return folded.left.message;
}

Deno.test("three lines elect a leader, because its own vote is implied", () => {
  const others = { 2: "follower 0 0", 3: "follower 0 0" };
  assertEquals(states('{"nodes":[1,2,3]}', CAMPAIGN, VOTE), { 1: "leader 1 0", ...others });
});

Deno.test("own votes are implied unless the disk is logged", () => {
  const first = '{"nodes":[1,2,3]}';
  assertEquals(states(first, CAMPAIGN, VOTE, OWN_VOTE)[1], "leader 1 0");
  assertEquals(states(first, CAMPAIGN, OWN_VOTE)[1], "candidate 1 0");
  assertEquals(states('{"nodes":[1,2,3],"disk":"logged"}', CAMPAIGN, VOTE)[1], "candidate 1 0");
  assertEquals(states('{"nodes":[1],"disk":"instant"}', CAMPAIGN, '{"type":"Propose","entries":["a"]}'), {
    1: "leader 1 2",
  });
});

Deno.test("a message may be the whole line or its message field", () => {
  const expected = states('{"nodes":[1,2,3]}', CAMPAIGN, VOTE);
  const flat = ['{"node":1,"at":120,"type":"Campaign"}', `{"node":1,"at":"2026-01-01T00:00:00Z","message":${VOTE}}`];
  assertEquals(states('{"nodes":[1,2,3]}', ...flat), expected);
  assertEquals(states('{"nodes":[1,2,3]}', flat[0], VOTE.replace('"to":1', '"node":1')), expected);
});

Deno.test("the header sets options and initial states", () => {
  assertEquals(states('{"nodes":[1,2,3],"options":{"preVote":true}}', CAMPAIGN)[1], "preCandidate 0 0");
  assertEquals(states('{"nodes":[{"id":1,"term":6,"log":["a"]},2,3]}', CAMPAIGN)[1], "candidate 7 0");
  const again = '{"node":1,"state":{"term":1,"vote":1}}';
  assertEquals(states('{"nodes":[1,2,3]}', CAMPAIGN, VOTE, again)[1], "follower 1 0");
  const late = '{"node":4,"state":{}}';
  assertEquals(states('{"nodes":[1,2,3]}', late, '{"node":4,"type":"Tick"}')[4], "follower 0 0");
});

Deno.test("a log without a header or receivers is a single-node cluster", () => {
  assertEquals(states('{"type":"Campaign"}', '{"type":"Propose","entries":["a","b"]}'), { 1: "leader 1 3" });
  const sentence = foldError('{"type":"Campaign"}', "", VOTE);
  assertStringIncludes(sentence, "log:3: this line involves node 2, but the log does not list its nodes");
  assertStringIncludes(sentence, '{"nodes":[1,2,3]}');
});

Deno.test("invalid input is reported with its line and cause", () => {
  const first = '{"nodes":[1,2,3]}';
  for (
    const [lines, cause] of [
      [[], "log: no Raft messages found. Supported formats"],
      [[first, '{"type":"Campaign"}'], 'log:2: the receiver is missing. Add "node"'],
      [[first, '{"node":1,', CAMPAIGN], "log:2: the object that starts here has no closing"],
      [[first, "{node:1}"], "log:2: invalid JSON"],
      [[first, '{"node":4,"type":"Tick"}'], "log:2: node 4 is not in the header (1, 2 and 3)"],
      [[first, `{"node":2,"message":${VOTE}}`], 'log:2: "node" is 2, but the message is addressed to node 1'],
      [[first, '{"node":1,"type":"Vote"}'], 'log:2: unknown message type "Vote"'],
      [[first, '{"node":1,"type":"Tick","count":1e9}'], "log:2: the count of a Tick must be an integer from 1 to"],
      [[first, '{"node":1,"type":"Tick","at":"step 1"}'], "expected milliseconds or a date"],
      [[first, '{"node":1,"type":"Tick","at":"2026-02-30"}'], "expected milliseconds or a date"],
      [[first, '{"node":1}'], "log:2: expected a header such as"],
      [[first, CAMPAIGN, first], "log:3: another log begins here"],
      [['{"nodes":[1],"options":{"prevote":true}}'], '"options.prevote" is invalid: options has no such field'],
      [['{"nodes":[1],"options":{"electionTick":1}}'], "`electionTick` must be greater than heartbeatTick"],
      [['{"nodes":3}'], '"nodes" must be an array of node ids'],
      [['{"voters":[1,2,3]}'], "log:1: expected a header such as"],
      [
        [`{"nodes":[${JSON.stringify(right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1])))}]}`],
        "write Node.encode(state) instead",
      ],
      [['{"nodes":["a"]}'], '"nodes" must be an array of node ids'],
      [['{"nodes":[1],"version":"2.0"}'], "message log 2.0 is not supported; this version reads 1.x"],
      [[first, '{"node":1,"type":"Propose","entries":[{"data":{"1":97}}]}'], 'log:2: "entries.0.data" is invalid'],
    ] as const
  ) {
    assertStringIncludes(foldError(...lines), cause);
  }
});

Deno.test("options and Option values are accepted as JSON.stringify writes them", () => {
  const first = `{"nodes":[1,2,3],"options":${JSON.stringify(DEFAULT_OPTIONS)}}`;
  const answer = { type: "AppendResponse", from: 2, to: 1, term: 1, index: 1, hint: O.none };
  assertEquals(states(first, CAMPAIGN, VOTE, JSON.stringify(answer))[1], "leader 1 1");
  const refused = { ...answer, index: 1, hint: O.some({ index: 0, term: 0 }) };
  assertEquals(states(first, CAMPAIGN, VOTE, JSON.stringify(refused))[1], "leader 1 0");
});

Deno.test("ten ticks without a leader start an election", () => {
  const tick = '{"node":1,"type":"Tick"}';
  assertEquals(states('{"nodes":[1,2,3]}', ...new Array(9).fill(tick))[1], "follower 0 0");
  assertEquals(states('{"nodes":[1,2,3]}', ...new Array(10).fill(tick))[1], "candidate 1 0");
});

Deno.test("a byte-order mark and CRLF are accepted", () => {
  const text = `\ufeff{"nodes":[1]}\r\n\r\n{"type":"Campaign"}\r\n`;
  assertEquals(right(foldLog(text)).get(1)?.role, "leader");
});

Deno.test("a log may be UTF-8 or UTF-16 bytes", () => {
  const text = `{"nodes":[1]}\r\n${CAMPAIGN}`;
  const utf16 = Uint8Array.from(`\ufeff${text}`, (character) => character.charCodeAt(0) & 0xff);
  const little = Uint8Array.from(
    { length: 2 * utf16.length },
    (_, i) => i === 1 ? 0xfe : i % 2 === 0 ? utf16[i / 2] : 0,
  );
  for (const bytes of [new TextEncoder().encode(text), little]) {
    assertEquals(right(foldLog(bytes)).get(1)?.role, "leader");
  }
  const broken = foldLog(Uint8Array.of(0x7b, 0x22, 0xff));
  assertStringIncludes(E.isLeft(broken) ? broken.left.message : "it was folded", "the bytes are not valid text");
});
