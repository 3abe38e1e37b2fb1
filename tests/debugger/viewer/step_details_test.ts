/** The viewer's step details and search. */
import {
  assert,
  assertArrayIncludes,
  assertEquals,
  assertGreater,
  assertMatch,
  assertStringIncludes,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { bootstrap, DEFAULT_OPTIONS, type Entry, type EntryId, type Message } from "../../../core/mod.ts";
import { buildTimeline, runOf } from "../../../effects/debugger/public.ts";
import { placedRecordsOf } from "../../recording/records.ts";
import { STEP_FLAGS, type Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { findKeyWrites } from "../../../effects/debugger/explain/key_writes.ts";
import { stepDetails } from "../../../effects/debugger/viewer/step_details.ts";
import { logWindow } from "../../../effects/debugger/viewer/node_view.ts";
import { find } from "../../../effects/debugger/viewer/search.ts";
import { diagnoseTimeline, NO_DIAGNOSIS } from "../../../effects/debugger/viewer/diagnosis.ts";
import { MESSAGE_TYPES } from "../../../effects/wire/message_table.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { demoTimeline, firstStep, secondLeader } from "./timelines.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

function found(timeline: Awaited<ReturnType<typeof demoTimeline>>, text: string, from = 0, backwards = false) {
  return right(find(timeline, text, { from, backwards }));
}

landingTest("all nodes start as followers in term 0", async () => {
  const { changes, nodes, input, window } = stepDetails(await demoTimeline(), 0, 28);
  assertEquals([input, changes], ["Initial state", []]);
  assertEquals(nodes.map(({ id, role, running, term }) => [id, role, running, term]), [
    [1, "follower", true, 0],
    [2, "follower", true, 0],
    [3, "follower", true, 0],
  ]);
  assertEquals(window.count, 0);
});

test("an election shows its reason, state changes and message outcomes", async () => {
  const timeline = await demoTimeline();
  const number = firstStep(timeline, (at) => timeline.columns.role[at - 1] === 3);
  const moment = stepDetails(timeline, number, 28);
  const leader = moment.nodes.find(({ id }) => id === moment.node);
  assertEquals(leader?.role, "leader");
  assertStringIncludes(moment.reason ?? "", "majority");
  assert(moment.changes.some((line) => line.startsWith("role")), moment.changes.join("\n"));
  assert(moment.changes.some((line) => line.startsWith("log: appended 1")), moment.changes.join("\n"));
  assertArrayIncludes<string>(leader?.changed ?? [], ["role", "log"]);
  assertEquals(leader?.progress.map(({ id }) => id), [1, 2, 3]);
  const toOthers = moment.deliveries.filter(({ to }) => to !== moment.node);
  assert(toOthers.some(({ fate, received }) => fate === "received" && received), JSON.stringify(toOthers));
  assertEquals(timeline.step(number).cause, moment.cause);
});

landingTest("every step's details are cloneable and name the input", async () => {
  const timeline = await demoTimeline();
  for (let number = 1; number <= timeline.length; number += 7) {
    const moment = stepDetails(timeline, number, 28);
    assertEquals(structuredClone(moment), moment);
    assertGreater(moment.input.length, 0);
    assertEquals(moment.nodes.filter(({ log }) => log.length !== moment.window.count), []);
    assert(
      moment.deliveries.every(({ fate, to }) => to !== moment.node || fate !== "late"),
      "to oneself nothing is late",
    );
  }
});

test("a crashed leader is shown as down until it restarts", async () => {
  const timeline = await demoTimeline();
  const [first, second] = timeline.runs.filter(({ node }) =>
    timeline.runs.filter((run) => run.node === node).length === 2
  );
  const runs = (number: number): boolean | undefined =>
    stepDetails(timeline, number, 4).nodes.find(({ id }) => id === first.node)?.running;
  assertEquals([first.last, first.last + 1, second.first - 1, second.first].map(runs), [true, false, false, true]);
});

test("the demo run elects a leader, loses it, and recovers", async () => {
  const timeline = await demoTimeline();
  const events = eventsOf(timeline);
  const [crash] = timeline.runs.filter(({ end }) => end === "cut");
  const successor = timeline.step(secondLeader(timeline)).node;
  assertMatch(
    events.map(({ text }) => text).join("\n"),
    new RegExp(
      `${crash.node} leads term 1.*${crash.node} crashes.*${successor} asks for votes.*${successor} leads term.*${crash.node} restarts`,
      "s",
    ),
  );
  assertEquals(events.filter(({ text }) => text.endsWith("is shut down")).length, 3);
  assertArrayIncludes(events, [{ kind: "stops", number: crash.last, text: `Node ${crash.node} crashes`, times: 1 }]);
});

test("the leader's crash is diagnosed, and a run without timestamps is not", async () => {
  const [{ cause }] = diagnoseTimeline(await demoTimeline()).findings;
  const [{ node }] = (await demoTimeline()).runs.filter(({ end }) => end === "cut");
  assertEquals(cause, { type: "Crashed", node, leader: true, times: 1 });
  assertEquals(diagnoseTimeline(await storyOf([{ type: "Tick", random: 0 }, { type: "Campaign" }])), NO_DIAGNOSIS);
});

test("the log window ends with the longest log", async () => {
  const timeline = await demoTimeline();
  const states = [...timeline.state(timeline.length).values()];
  const last = Math.max(...states.map(({ log }) => log.last.index));
  assertEquals(logWindow(states, 3), { from: last - 2, count: 3 });
  assertEquals(logWindow(states, 1_000), { from: 1, count: last });
});

test("search finds terms, nodes, message types, flags and steps in both directions", async () => {
  const timeline = await demoTimeline();
  const { columns, length, nodes } = timeline;
  const first = (holds: (at: number) => boolean): number => firstStep(timeline, (number) => holds(number - 1));
  assertEquals(found(timeline, "term 2"), first((at) => columns.term[at] === 2));
  assertEquals(found(timeline, "node 3"), first((at) => nodes[columns.node[at]] === 3));
  assertEquals(found(timeline, "append"), first((at) => MESSAGE_TYPES.name(columns.message[at]) === "Append"));
  assertEquals(found(timeline, "commit"), first((at) => (columns.flags[at] & STEP_FLAGS.commit) !== 0));
  assertEquals(found(timeline, "lost"), first((at) => (columns.flags[at] & STEP_FLAGS.lost) !== 0));
  assertEquals(found(timeline, "election"), first((at) => (columns.flags[at] & STEP_FLAGS.role) !== 0));
  assertEquals(
    found(timeline, "node:2 AppendResponse", 0),
    first((at) => nodes[columns.node[at]] === 2 && MESSAGE_TYPES.name(columns.message[at]) === "AppendResponse"),
  );
  assertEquals(found(timeline, "step 7", 500), 7);
  assertEquals(found(timeline, `step ${length + 1}`), null);
  assertEquals(found(timeline, "term 2", length + 1, true), length);
  assertEquals(found(timeline, "term 99"), null);
  assertEquals(found(timeline, "fault"), null);
});

test("searching an index finds the steps that propose, send, acknowledge and commit it", async () => {
  const timeline = await demoTimeline();
  const types: string[] = [];
  let commits = 0;
  for (let at = found(timeline, "index 3"); at !== null; at = found(timeline, "index 3", at)) {
    types.push(timeline.step(at).message.type);
    if (timeline.before(at).commit < 3 && timeline.after(at).commit >= 3) commits++;
  }
  for (const type of ["Append", "AppendResponse"]) assert(types.includes(type), types.join(" "));
  assert(types[0] === "Propose" || types[0] === "ForwardedPropose" || types[0] === "Append", types[0]);
  assertEquals(commits, 3, "on every node once");
});

test("searching a ticket finds the request and its later rejection", async () => {
  const timeline = await demoTimeline();
  const at = firstStep(timeline, (number) => timeline.step(number).message.type === "Propose");
  const { message } = timeline.step(at);
  assertEquals(found(timeline, `ticket ${message.type === "Propose" ? message.ticket : ""}`), at);
  assertEquals(found(timeline, "ticket 987654"), null);

  const vote = (from: number): Message => ({ type: "RequestVoteResponse", from, to: 1, term: 1, granted: true });
  const story = await storyOf([
    { type: "Campaign" },
    vote(1),
    vote(2),
    { type: "TransferLeader", ticket: 1, transferee: 2 },
    { type: "Tick", random: 0 },
    { type: "TransferLeader", ticket: 2, transferee: 3 },
  ]);
  assertEquals(found(story, "ticket 1"), 4);
  assertEquals(found(story, "ticket 1", 4), 6, "another transfer has taken its place");
  assertEquals(found(story, "ticket 2"), 6);
});

test("appended, overwritten, truncated and committed entries are marked on the stepping node only", async () => {
  const append = (from: number, term: number, prev: EntryId, terms: readonly number[], commit: number): Message => {
    const entries = terms.map((term, i): Entry => ({
      ...{ index: prev.index + 1 + i, term, type: "normal", data: new Uint8Array(), size: 0 },
    }));
    return { type: "Append", from, to: 1, term, prev, entries, commit };
  };
  const story = await storyOf([
    append(2, 1, { index: 0, term: 0 }, [1, 1, 1, 1], 1),
    append(2, 1, { index: 4, term: 1 }, [], 2),
    append(3, 2, { index: 2, term: 1 }, [2], 2),
    { type: "Tick", random: 0 },
  ]);
  const marked = (number: number) => stepDetails(story, number, 28).nodes.map(({ marked }) => marked);
  assertEquals([1, 2, 3, 4].map(marked), [[[1, 2, 3, 4]], [[2]], [[3]], [[]]]);
  // Truncated indexes stay in the window while another node's log still reaches them.
  const [cut] = stepDetails(withLongerLog(story), 3, 28).nodes;
  assertEquals(cut.marked, [3, 4]);

  const timeline = await demoTimeline();
  const appends = firstStep(timeline, (at) => timeline.after(at).log.last.index > timeline.before(at).log.last.index);
  const { node, nodes } = stepDetails(timeline, appends, 28);
  assertEquals(nodes.map(({ id, marked }) => [id, marked]), nodes.map(({ id }) => [id, id === node ? [1] : []]));
});

/** Adds a node whose log keeps its length from step 1. */
function withLongerLog(story: Timeline): Timeline {
  const { columns, length, nodes, runs } = story;
  return {
    ...{ columns, length, nodes, runs },
    step: (number) => story.step(number),
    state: (number) => new Map([...story.state(number), [9, { ...story.after(1), id: 9 }]]),
    before: (number) => story.before(number),
    after: (number) => story.after(number),
    find: (node, run, step) => story.find(node, run, step),
  };
}

/** The timeline of node 1 of three as it receives `messages`. */
async function storyOf(messages: readonly Message[]): Promise<Timeline> {
  const first = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]));
  const run = runOf(first, messages);
  return right(await buildTimeline([{ name: "one", records: () => [placedRecordsOf([run], "one")] }]));
}

test("an invalid query lists the valid terms", async () => {
  const timeline = await demoTimeline();
  const problem = (text: string): string => {
    const step = find(timeline, text, { from: 0 });
    return E.isLeft(step) ? step.left : "understood";
  };
  assertStringIncludes(problem(""), "Type what to search for. Use key, node");
  assertEquals(problem("term"), '"term" must be followed by a non-negative integer.');
  assertEquals(problem("node x"), '"node" must be followed by a non-negative integer.');
  assertEquals(problem("term -1"), '"term" must be followed by a non-negative integer.');
  assertStringIncludes(
    problem("what happened"),
    'Unknown search term "what". Use key, node, term, index, ticket, step, a time, a message type, or election',
  );
  assertEquals(problem("Term 3, lost"), "understood");
  assertEquals(problem("--index 3"), "understood", "the options of explain are words as well");
});

test("searching a key finds each proposed write in turn", async () => {
  const timeline = await demoTimeline();
  const key = [..."abcdefgh"].find((key) => findKeyWrites(timeline, key).writes.length > 1) ?? "a";
  const [first] = findKeyWrites(timeline, key).writes.map(({ step }) => step).reverse();
  assertEquals(found(timeline, `key ${key}`), first);
  assertEquals(found(timeline, key), first, "a word that means nothing else is a key");
  const second = found(timeline, key, first ?? 0);
  assertEquals(found(timeline, key, second ?? 0, true), first);
  const none = find(timeline, "constructor", { from: 0 });
  assertStringIncludes(E.isLeft(none) ? none.left : "", "No write of constructor is in these recordings.");
});

test("a timestamp sets the search's starting point, and node:step uses the node's numbering", async () => {
  const timeline = await demoTimeline();
  const { at } = timeline.columns;
  const from = firstStep(timeline, (number) => at[number - 1] >= at[0] + 1_500);
  assertEquals(found(timeline, "1.5 s"), from);
  assertEquals(found(timeline, "at 1.5 s"), from);
  assertEquals(found(timeline, "1.5 s election"), found(timeline, "election", from - 1));
  const { node } = timeline.step(secondLeader(timeline));
  assertEquals(found(timeline, `step ${node}:17`), timeline.find(node, 1, 17));
});

test("a time of day is parsed from a log line, and an out-of-range time is rejected", async () => {
  const timeline = await storyOf([{ type: "Tick", random: 0 }, { type: "Tick", random: 0 }, {
    type: "Tick",
    random: 0,
  }]);
  const noon = Date.parse("2026-12-18T12:00:00Z");
  const columns = { ...timeline.columns, at: Float64Array.of(noon, noon + 1_000, noon + 90_000) };
  const dated = {
    ...withLongerLog(timeline),
    columns,
    step: (n: number) => ({ ...timeline.step(n), at: columns.at[n - 1] }),
  };
  assertEquals(found(dated, "12:00:01"), 2);
  assertEquals(found(dated, "12:01"), 3);
  assertEquals(found(dated, `{"time":"2026-12-18T12:00:01.000Z","level":"warn","message":"a write has failed"}`), 2);
  const outside = find(dated, "13:00", { from: 0 });
  assertStringIncludes(
    E.isLeft(outside) ? outside.left : "",
    "13:00 is not in these recordings, which run from 2026-12-18",
  );
});
