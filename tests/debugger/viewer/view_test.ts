/** The axis, the visible range and the role spans of lanes. */
import { assert, assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS } from "../../../core/mod.ts";
import type { TimelineRun } from "../../../effects/debugger/timeline/timeline.ts";
import { MESSAGE_TYPES } from "../../../effects/wire/message_table.ts";
import { right } from "../../support/either.ts";
import {
  type Axis,
  type AxisUnit,
  buildAxis,
  stepAt,
  stepPosition,
} from "../../../effects/debugger/viewer/page/axis.ts";
import { ABSENT, buildRoleSpans, roleAt } from "../../../effects/debugger/viewer/role_spans.ts";
import {
  centredView,
  fullView,
  paddedView,
  panView,
  viewIncluding,
  zoomView,
} from "../../../effects/debugger/viewer/page/view.ts";

/** Builds timeline columns from each step's lane, role and time. */
function columnsOf(lanes: readonly number[], roles: readonly number[] = [], times: readonly number[] = []) {
  const none = new Float64Array(lanes.length);
  return {
    node: Uint16Array.from(lanes),
    role: Uint8Array.from(lanes, (_, i) => roles[i] ?? 0),
    message: new Uint8Array(lanes.length),
    cause: new Int32Array(lanes.length),
    at: Float64Array.from(lanes, (_, i) => times[i] ?? NaN),
    term: none,
    commit: none,
    flags: new Uint8Array(lanes.length),
  };
}

function axisAt(times: readonly number[], scale: AxisUnit = "time"): Axis {
  return buildAxis({ columns: columnsOf(times.map(() => 0), [], times), length: times.length }, scale);
}

const STEPS = axisAt(Array.from({ length: 1_000 }, () => NaN));

Deno.test("a time axis shows idle periods", () => {
  const axis = axisAt([1_000, 1_010, 5_010, 5_020]);
  assertEquals([1, 2, 3, 4].map((number) => stepPosition(axis, number)), [1_000, 1_010, 5_010, 5_020]);
  assertEquals([999, 1_000, 4_000, 5_010, 9_000].map((at) => stepAt(axis, at)), [0, 1, 2, 3, 4]);
  assert(axis.from < 1_000 && axis.to > 5_020, "there is room on both sides");
  assertEquals(stepPosition(axis, 0), axis.from, "what was before the first step is at the beginning");
});

Deno.test("a step axis is evenly spaced, and is the fallback without timestamps", () => {
  for (const axis of [axisAt([1_000, 1_010, 5_010], "steps"), axisAt([NaN, NaN, NaN])]) {
    assertEquals([axis.scale, stepPosition(axis, 1), stepPosition(axis, 2), stepPosition(axis, 3)], ["steps", 1, 2, 3]);
  }
});

Deno.test("steps with equal timestamps are spread out in order", () => {
  const axis = axisAt([10, 10, 10, 10, 12, 12, 12.5]);
  assertEquals([1, 2, 3, 4, 5, 6, 7].map((number) => stepPosition(axis, number)), [
    10,
    10.25,
    10.5,
    10.75,
    12,
    12.25,
    12.5,
  ]);
});

Deno.test("an axis has the median message distance", () => {
  const columns = {
    ...columnsOf([0, 1, 0, 1, 0, 1], [], [0, 2, 10, 13, 20, 900]),
    cause: Int32Array.of(0, 1, 0, 3, 0, 5),
  };
  assertEquals(buildAxis({ columns, length: 6 }, "time").medianDelay, 3);
  assertEquals(buildAxis({ columns, length: 6 }, "steps").medianDelay, 1);
});

Deno.test("a view stays within the timeline", () => {
  assertEquals(fullView(STEPS), { from: 0, to: 1_001 });
  assertEquals(panView({ from: 0, to: 100 }, -5, STEPS), { from: 0, to: 100 });
  assertEquals(panView({ from: 800, to: 900 }, 500, STEPS), { from: 901, to: 1_001 });
  assertEquals(fullView(axisAt([])), { from: 0, to: 12 }, "an empty story has a view too");
});

Deno.test("zooming is anchored at the pointer and stays within limits", () => {
  assertEquals(zoomView({ from: 100, to: 200 }, 0.5, 150, STEPS), { from: 125, to: 175 });
  assertEquals(zoomView({ from: 100, to: 200 }, 0.5, 100, STEPS), { from: 100, to: 150 });
  assertEquals(zoomView({ from: 100, to: 112 }, 0.1, 106, STEPS), { from: 100, to: 112 }, "no fewer than 12 steps");
  assertEquals(zoomView({ from: 0, to: 900 }, 9, 450, STEPS), { from: 0, to: 1_001 }, "no more than there are");
});

Deno.test("the view scrolls to a selected step only if it is not visible", () => {
  const view = { from: 100, to: 200 };
  assertEquals(viewIncluding(view, 150, STEPS), view);
  assertEquals(viewIncluding(view, 300, STEPS), { from: 250, to: 350 });
  assertEquals(
    viewIncluding({ from: 0, to: 100 }, 0, STEPS),
    { from: 0, to: 100 },
    "at the end of the axis it need not move",
  );
  assertEquals(centredView(view, 110, STEPS), { from: 60, to: 160 });
});

Deno.test("a finding is shown with padding", () => {
  assertEquals(paddedView({ from: 400, to: 500 }, STEPS), { from: 365, to: 535 });
  assertEquals(paddedView({ from: 990, to: 1_000 }, STEPS).to, 1_001);
});

/** The role spans of two nodes whose steps are all ticks. */
function roleSpans(
  lanes: readonly number[],
  roles: readonly number[],
  spans: readonly (Pick<TimelineRun, "end" | "first" | "last"> & { readonly lane: number })[],
  times: readonly number[] = [],
) {
  const columns = columnsOf(lanes, roles, times);
  columns.message.fill(MESSAGE_TYPES.code("Tick"));
  const [state, place] = [right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2])), {
    file: "test",
    at: 1,
    unit: "line",
  }] as const;
  const runs = spans.map((span, run) => ({
    ...span,
    node: span.lane + 1,
    run,
    before: 0,
    leftOut: 0,
    state,
    outbox: [],
    place,
  }));
  return buildRoleSpans({ columns, length: lanes.length, nodes: [1, 2], runs });
}

Deno.test("a lane has one span per role, and a node is absent between two runs", () => {
  const found = roleSpans([0, 0, 1, 0, 1, 0, 0], [0, 2, 0, 3, 0, 0, 0], [
    { lane: 0, first: 1, last: 4, end: "cut" },
    { lane: 1, first: 3, last: 5, end: "cut" },
    { lane: 0, first: 6, last: 7, end: "closed" },
  ]);
  assertEquals(found.starts, [[0, 2, 4, 4, 6, 7], [0]]);
  assertEquals(found.roles, [[0, 2, 3, ABSENT, 0, ABSENT], [0]]);
  assertEquals([0, 1, 2, 3, 4, 5, 6, 7].map((number) => roleAt(found, 0, number)), [0, 0, 2, 2, 3, 4, 0, 0]);
});

Deno.test("a node whose recording just ends is shown to the end", () => {
  const { roles } = roleSpans([0, 1], [3, 0], [
    { lane: 0, first: 1, last: 1, end: "cut" },
    { lane: 1, first: 2, last: 2, end: "cut" },
  ]);
  assertEquals(roles.flat().filter((role) => role === ABSENT), []);
});

Deno.test("a gap counts as a stall only while the node is running", () => {
  const runs = [
    { lane: 0, first: 1, last: 6, end: "cut" },
    { lane: 1, first: 2, last: 3, end: "cut" },
    { lane: 1, first: 7, last: 7, end: "cut" },
  ] as const;
  const { silences } = roleSpans([0, 1, 1, 0, 0, 0, 1], [], runs, [0, 0, 100, 100, 200, 4_000, 5_000]);
  assertEquals(silences, [[[5, 6]], []]);
});

Deno.test("a node that never returns is absent after its last step", () => {
  const runs = [{ lane: 0, first: 1, last: 1, end: "cut" }, { lane: 1, first: 2, last: 3, end: "cut" }] as const;
  assertEquals(roleSpans([0, 1, 1], [3, 0, 0], runs, [0, 0, 5_000]).roles, [[0, 3, ABSENT], [0]]);
});
