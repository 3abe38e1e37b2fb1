/** Editing the run of a correct host never gives a violation, and editing a faulty one keeps what its restarts lost. */
import { assertEquals, assertGreater } from "@std/assert";
import { type Message, proposal, step } from "../../core/mod.ts";
import { eventsOfFork } from "../../effects/debugger/edit/fork_runs.ts";
import { eventsOfTimeline, type RunEvent } from "../../effects/debugger/edit/run_events.ts";
import { playScenario } from "../../effects/debugger/edit/scenario/play_scenario.ts";
import { scenarioOf } from "../../effects/debugger/edit/scenario/build_scenario.ts";
import { eventsOfScript } from "../../effects/debugger/edit/play_script.ts";
import { writeLog } from "../../effects/debugger/edit/write_log.ts";
import { checkLog, type LogReport } from "../../effects/logs/public.ts";
import { translateLogs } from "../../effects/debugger/open/translate_log.ts";
import { buildTimeline, forkTimeline, objectionTo, type Timeline } from "../../effects/debugger/public.ts";
import { scriptOfTimeline } from "../../effects/debugger/edit/script.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { allChecks } from "../../effects/testing/invariants/mod.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { MISTAKES, recordRun } from "./recorded_runs.ts";
import { storm } from "./timed_runs.ts";

async function timelineOf(lines: readonly string[]): Promise<Timeline> {
  return right(await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }])));
}

function reportOn(events: Iterable<RunEvent>): Pick<LogReport, "hints" | "violations"> {
  const lines = Array.from(writeLog(events, { hasTimes: false }), ({ text }) => text);
  return lines.length === 0 ? { hints: [], violations: [] } : right(checkLog(lines));
}

/** Removes a range, and single items everywhere. */
function thinned<A>(items: readonly A[], random: () => number): readonly A[] {
  const [first, share] = [Math.floor(random() * items.length), random() ** 3 / 10];
  return items.toSpliced(first, Math.floor(random() ** 3 * items.length)).filter(() => random() >= share);
}

/** Each way to edit a run. */
const EDITS: Readonly<Record<string, (timeline: Timeline, random: () => number) => Iterable<RunEvent>>> = {
  fork(timeline, random) {
    const at = Math.floor(random() * (timeline.length - 1));
    const later = (): number => at + 1 + Math.floor(random() ** 3 * (timeline.length - at));
    const node = timeline.nodes[Math.floor(random() * timeline.nodes.length)];
    const messages: Message[] = [{ type: "Campaign" }, {
      type: "Propose",
      ticket: 0,
      entries: [proposal(Uint8Array.of(9))],
    }];
    const insert = messages.filter(() => random() < 0.4).map((message) => ({ node, message }));
    return eventsOfFork(timeline, forkTimeline(timeline, { at, drop: [later(), later()], insert }));
  },
  script(timeline, random) {
    const script = scriptOfTimeline(timeline);
    return eventsOfScript({ ...script, lines: thinned(script.lines, random) });
  },
  scenario(timeline, random) {
    const scenario = scenarioOf(() => eventsOfTimeline(timeline));
    return [...playScenario({ ...scenario, actions: thinned(scenario.actions, random) }, step)].flatMap(({ events }) =>
      events
    );
  },
};

const RESTART_HINT = /restarts/;

for (const [name, edit] of Object.entries(EDITS)) {
  releaseTest(`no ${name} of a correct run has a violation, or a restart that loses anything`, async () => {
    for (let seed = 1; seed <= times(300, 12); seed++) {
      const timeline = await timelineOf(seed % 6 === 0 ? (await storm(seed)).shared : recordRun(seed).shared);
      const random = seededRandom(seed).next;
      for (let i = 0; i < 4; i++) {
        const { hints, violations } = reportOn(edit(timeline, random));
        const wrong = [...violations, ...hints.filter(({ message }) => RESTART_HINT.test(message))];
        assertEquals(wrong.slice(0, 1), [], `seed ${seed}, edit ${i}`);
      }
    }
  });
}

releaseTest("the script of a correct run violates none of allChecks", async () => {
  for (let seed = 1; seed <= times(200, 12); seed++) {
    const timeline = await timelineOf(seed % 6 === 0 ? (await storm(seed)).shared : recordRun(seed).shared);
    assertEquals(objectionTo(scriptOfTimeline(timeline), allChecks)?.sentence, undefined, `seed ${seed}`);
  }
});

for (const [name, mistake] of Object.entries(MISTAKES).filter(([, { restart }]) => restart !== undefined)) {
  releaseTest(`a node that a fork has changed still restarts as if its host ${name}`, async () => {
    let [shown, kept] = [0, 0];
    for (let seed = 1; seed <= times(60, 12); seed++) {
      const { shared } = recordRun(seed, mistake);
      const [hint] = right(checkLog(shared)).hints.filter(({ message }) => RESTART_HINT.test(message));
      if (hint === undefined) continue;
      // The node ignores this message, but takes no more states from the recording.
      const [timeline, node] = [await timelineOf(shared), Number(/\d+/.exec(hint.message))];
      const fork = forkTimeline(timeline, { at: 0, insert: [{ node, message: { type: "Beat" } }] });
      shown++;
      kept += Number(reportOn(eventsOfFork(timeline, fork)).hints.some(({ kind }) => kind === hint.kind));
    }
    // The writes of a changed node complete at once, so a few runs take another course.
    assertGreater(kept, 0.8 * shown);
  });
}
