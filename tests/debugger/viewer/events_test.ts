import { assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message } from "../../../core/mod.ts";
import { forkTimeline } from "../../../effects/debugger/edit/fork_timeline.ts";
import { buildTimeline, runOf } from "../../../effects/debugger/public.ts";
import { placedRecordsOf } from "../../recording/records.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { ForkedView } from "../../../effects/debugger/viewer/forked_view.ts";
import { right } from "../../support/either.ts";

Deno.test("repeated events are merged, and a request whose sender is not recorded may be a nomination", async () => {
  const first = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]));
  const propose: Message = { type: "Propose", ticket: 1, entries: [] };
  const run = runOf(first, [propose, propose, propose, { type: "TimeoutNow", from: 2, to: 1, term: 1 }, propose]);
  const timeline = right(await buildTimeline([{ name: "one", records: () => [placedRecordsOf([run], "one")] }]));
  assertEquals(eventsOf(timeline).map(({ text, times }) => [text, times]), [
    ["Node 1 rejects a request", 3],
    ["Leader 2 asks node 1 to take over", 1],
    ["Node 1 asks for votes", 1],
    ["Node 1 rejects a request", 1],
    ["Node 1 is shut down", 1],
  ]);
});

Deno.test("a fork can give a node without recorded steps its first ones", async () => {
  const sources = [1, 2].map((id) => {
    const run = runOf(right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2])), id === 1 ? [{ type: "Beat" }] : []);
    return { name: `${id}`, records: () => [placedRecordsOf([run], `${id}`)] };
  });
  const timeline = right(await buildTimeline(sources));
  const forked = forkTimeline(timeline, { at: 1, insert: [{ node: 2, message: { type: "Campaign" } }] });
  const elections = eventsOf(new ForkedView(timeline, forked)).filter(({ kind }) => kind === "elections");
  assertEquals(elections.map(({ text }) => text), ["Node 2 asks for votes", "Node 2 leads term 1"]);
});

Deno.test("every campaign is an event, and repetitions are merged only if they are close in time", async () => {
  for (const preVote of [false, true]) {
    const first = right(bootstrap({ id: 1, options: { ...DEFAULT_OPTIONS, preVote } }, [1, 2, 3]));
    const run = runOf(first, Array.from({ length: 4 }, (): Message => ({ type: "Campaign" })));
    const timeline = right(await buildTimeline([{ name: "one", records: () => [placedRecordsOf([run], "one")] }]));
    timeline.columns.at.set([0, 1_000, 2_000, 120_000]);
    const campaigns = eventsOf(timeline).filter(({ kind }) => kind === "elections");
    assertEquals(campaigns.map(({ text, times }) => [text, times]), [
      ["Node 1 asks for votes", 1],
      ["Node 1 asks for votes again", 2],
      ["Node 1 asks for votes again", 1],
    ]);
  }
});
