/** A link restores a playground run exactly, and no link can do more than the page's buttons. */
import { assertEquals, assertLess, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { seededRandom } from "../../../effects/base/random/random.ts";
import {
  fitsInLink,
  formatLink,
  MAX_LINK_CHARS,
  parseLink,
  type Session,
} from "../../../effects/debugger/viewer/playground/link.ts";
import { framesOf, PRESETS } from "../../../effects/debugger/viewer/playground/presets.ts";
import { type Frame, nextFrame, type Run, toDenoTest } from "../../../effects/debugger/viewer/playground/run.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { randomSession } from "./sessions.ts";

const logOf = (frames: readonly Frame[]): string => frames.at(-1)!.cluster.messageLog();

/** The script, a run that leaves it, and forks of any of these. */
function sessionWithForks(seed: number): Session {
  const { frames, preset, script } = randomSession(seed);
  const runs: Run[] = [script, frames];
  for (let i = 0; i < seed % 4; i++) {
    const parent = runs[(seed + i) % runs.length];
    const beginning = parent.slice(0, 1 + (seed * 7 + i) % parent.length);
    runs.push(i === 1 ? beginning : [...beginning, nextFrame(beginning.at(-1)!, ["heal"])]);
  }
  const runIndex = seed % runs.length;
  const { length } = runs[runIndex];
  return { preset, runs, runIndex, cursor: seed % 2 === 0 ? length - 1 : length >> 1 };
}

landingTest("the link of a random session restores every run and the position", () => {
  const contentOf = (
    { cursor, runIndex, runs }: Session,
  ) => [runs.map((run) => [run.length, logOf(run)]), runIndex, cursor];
  for (let seed = 1; seed <= times(300, 24); seed++) {
    const session = sessionWithForks(seed);
    const link = formatLink(session);
    const restored = right(parseLink(new URL(link, "http://localhost").hash));
    assertEquals(contentOf(restored), contentOf(session));
    assertEquals([formatLink(restored), fitsInLink(session)], [link, true]);
  }
});

landingTest("a scenario's link has no actions, keeps its captions, and may change the seed", () => {
  for (const preset of PRESETS) {
    const frames = framesOf(preset);
    assertEquals(formatLink({ preset, runs: [frames], runIndex: 0, cursor: 0 }), `#playground=${preset.id}&v=2&seed=1`);
  }
  const chaptersOf = (link: string) => right(parseLink(link)).frames.map(({ chapter }) => chapter);
  assertEquals(chaptersOf("#playground=split-vote&run=crash:1,campaign:2,tick"), [0, 0, 0, null]);
  const [one, other] = [1, 7].map((seed) => right(parseLink(`#playground=five&seed=${seed}&run=tick:3`)));
  assertEquals([logOf(one.runs[0]) === logOf(other.runs[0]), formatLink(other)], [
    false,
    "#playground=five&seed=7&run=tick:3",
  ]);
});

Deno.test("a link without a version plays as in 0.17.0, and keeps doing so when it is copied or saved as a test", () => {
  // After the partition, the heartbeat of the deposed leader reaches nodes of a higher term.
  const actions = "&seed=1&run=campaign:1,tick:20,partition:1,campaign:2,tick:20,heal,tick:30";
  const [old, current] = ["", "&v=2"].map((version) => right(parseLink(`#playground=three${version}${actions}`)));
  const answersIn = ({ frames }: typeof old): boolean => /"AppendResponse".*"term":2,"index":0/.test(logOf(frames));
  assertEquals([old, current].map(answersIn), [false, true]);
  assertEquals([old, current].map((session) => formatLink(session).includes("&v=2&")), [false, true]);
  assertEquals([old, current].map(({ frames, preset }) => toDenoTest(preset, frames).includes("etcdSilence")), [
    true,
    false,
  ]);
  assertEquals(formatLink(right(parseLink("#playground=three"))), "#playground=three&v=2&seed=1");
  assertMatch(left(parseLink("#playground=three&v=3")), /version 3, which needs a newer release/);
});

Deno.test("an invalid link is refused with the reason", () => {
  const rows = [
    ["nine", /scenario must be one of five, three/],
    ["five&seed=-1", /expected a number, got “-1”/],
    ["five&run=tick:10001", /more than 10,000 steps/],
    [`five&run=${"heal,".repeat(MAX_LINK_CHARS / 5)}`, /more than 100,000 characters/],
    ["five&fork=1:0:heal", /no run 1/],
    ["five&fork=0:1:heal", /run 0 has no step 1/],
    ["five&on=1", /no run 1/],
    ["five&run=heal&fork=0:1:tick:10000", /more than 10,000 steps/],
    [`five${"&fork=0:0:".repeat(101)}`, /more than 100 forks/],
    ["five&run=constructor:1", /is not an action/],
    ["five&run=crash:6", /node ID must be an integer from 1 to 5/],
    ["five&run=crash:1,campaign:1", /node 1 is down/],
    [`five&run=propose:1:${"x".repeat(41)}`, /1 to 40 characters/],
    ["five&run=propose:1:%20", /1 to 40 characters/],
    ["five&run=propose:1:%E0", /URI/],
    [`five&run=${new Array(200).fill("campaign:1")}`, /at most 500 messages/],
  ] as const;
  for (const [link, reason] of rows) assertMatch(left(parseLink(`#playground=${link}`)), reason);
});

landingTest("a damaged link is refused or plays a run within the limits", () => {
  for (let seed = 1; seed <= times(500, 40); seed++) {
    const random = seededRandom(seed);
    const below = (limit: number): number => Math.floor(random.next() * limit);
    const chars = [...formatLink(sessionWithForks(seed))];
    for (let i = 1 + below(3); i > 0; i--) chars.splice(below(chars.length), below(3), ":,&=%0159-e"[below(11)]);
    const parsed = parseLink(chars.join(""));
    if (E.isLeft(parsed)) assertMatch(parsed.left, /^This link cannot be opened: .{5,200}$/);
    else assertLess(parsed.right.cursor, parsed.right.runs[parsed.right.runIndex].length);
  }
});
