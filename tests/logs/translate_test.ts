/** Opening a message log as a timeline. */
import { assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS } from "../../core/mod.ts";
import { explainFindings } from "../../effects/debugger/explain/findings.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { buildTimeline, type Timeline } from "../../effects/debugger/public.ts";
import { translateLogs } from "../../effects/debugger/open/translate_log.ts";
import { right } from "../support/either.ts";

async function timelineOf(...lines: readonly string[]): Promise<Timeline> {
  return right(await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }])));
}

function placesIn(timeline: Timeline): readonly string[] {
  return Array.from({ length: timeline.length }, (_, i) => {
    const { message, node, place } = timeline.step(i + 1);
    return `${place.at}: ${node} ${message.type}`;
  });
}

const TICKS = ['{"node":2,"type":"Tick"}', '{"node":1,"type":"Tick"}', '{"node":2,"type":"Tick"}'];

Deno.test("steps follow line order, with self-addressed messages right after their cause", async () => {
  const timeline = await timelineOf('{"nodes":[1,2]}', TICKS[0], '{"node":1,"type":"Campaign"}', TICKS[2]);
  assertEquals(placesIn(timeline), ["2: 2 Tick", "3: 1 Campaign", "3: 1 RequestVoteResponse", "4: 2 Tick"]);
  assertEquals(timeline.step(1).at, null);
});

Deno.test("a line without a time inherits the previous one, or else the first", async () => {
  const at = "2026-01-31T12:00:00Z";
  const timeline = await timelineOf('{"nodes":[1,2]}', TICKS[0], `{"node":1,"at":"${at}","type":"Tick"}`, TICKS[2]);
  assertEquals([1, 2, 3].map((number) => timeline.step(number).at), [at, at, at].map(Date.parse));
});

Deno.test("a state line starts a new run", async () => {
  const again = '{"node":1,"state":{"term":4}}';
  const timeline = await timelineOf('{"nodes":[1,2]}', TICKS[1], again, TICKS[1], TICKS[1]);
  assertEquals(timeline.runs.map(({ first, last, state }) => [first, last, state.term]), [[1, 1, 0], [2, 3, 4]]);
  const late = await timelineOf('{"nodes":[1,2]}', again, TICKS[1]);
  assertEquals(late.runs.map(({ state }) => state.term), [4]);
});

Deno.test("joined logs keep their times across a restart", async () => {
  const start = Date.parse("2026-01-31T12:00:00Z");
  const files: string[][] = [[], []];
  let now = start;
  const logOf = (id: number) => recordLog({ now: () => now += 10, write: (line) => files[id - 1].push(line) });
  const [first, second] = [logOf(1), logOf(2)];
  const [one, two] = [1, 2].map((id) => right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2])));
  const [candidate] = first.step(one, { type: "Campaign" });
  const request = { type: "RequestVote", from: 1, to: 2, term: 1, last: one.log.last, transfer: false } as const;
  const [voter] = second.step(two, request);
  first.step(candidate, { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true });
  now += 5_000;
  logOf(2).step(voter, { type: "Tick", random: 0 });

  const sources = files.map((lines, i) => ({ name: `node-${i + 1}`, open: () => [lines] }));
  const timeline = right(await buildTimeline(await translateLogs(sources)));
  const times = Array.from({ length: timeline.length }, (_, i) => (timeline.step(i + 1).at ?? NaN) - start);
  assertEquals(times, [10, 20, 30, 5_040]);
});

Deno.test("the findings for another host recommend no command of raftfold's nodes", async () => {
  const ticks = (node: number, length: number) =>
    Array.from({ length }, (_, i) => ({ node, at: 100 * i, type: "Tick" }));
  const lines = [...ticks(1, 100), ...ticks(2, 5)].sort((a, b) => a.at - b.at).map((line) => JSON.stringify(line));
  const timeline = await timelineOf('{"nodes":[1,2]}', ...lines);
  const hasAdvice = (hasOwnHost: boolean): boolean =>
    explainFindings(timeline, undefined, undefined, { hasOwnHost }).some(({ text }) => text.startsWith("Next:"));
  assertEquals([hasAdvice(false), hasAdvice(true)], [true, false]);
});
