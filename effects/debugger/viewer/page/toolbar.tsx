// The toolbar below the lanes: navigation, zoom and branch selection.
import type { JSX } from "preact";
import { hasTimestamps } from "./axis.ts";
import { IconButton } from "./icon.tsx";
import { play } from "./player.ts";
import {
  axis,
  branch,
  branches,
  branchIndex,
  following,
  length,
  live,
  playbackPosition,
  selected,
  view,
} from "./store.ts";
import { openTest } from "./open.ts";
import {
  goToEnd,
  goToStep,
  jumpToStep,
  nextEvent,
  setScale,
  showBranch,
  zoom,
  ZOOM_IN,
  ZOOM_OUT,
} from "./navigation.ts";
import { fullView } from "./view.ts";

export function Toolbar(): JSX.Element {
  const isPlaying = playbackPosition.value !== null;
  return (
    <div class="bar">
      <div class="buttons" role="group" aria-label="Steps">
        <IconButton label="First step" icon="first" onClick={() => jumpToStep(0)} />
        <IconButton label="Previous event" icon="previousEvent" onClick={() => nextEvent(-1)} />
        <IconButton label="Previous step" icon="previous" onClick={() => goToStep(selected.value - 1)} />
        <IconButton label={isPlaying ? "Pause" : "Play"} icon={isPlaying ? "pause" : "play"} onClick={play} />
        <IconButton label="Next step" icon="next" onClick={() => goToStep(selected.value + 1)} />
        <IconButton label="Next event" icon="nextEvent" onClick={() => nextEvent(1)} />
        <IconButton label={live.value ? "Now" : "Last step"} icon="last" onClick={goToEnd} />
      </div>
      <output class="where" aria-hidden="true">
        {selected.value.toLocaleString("en")} / {length.value.toLocaleString("en")}
      </output>
      {live.value ? <FollowToggle /> : null}
      <div class="buttons" role="group" aria-label="Zoom">
        <IconButton label="Zoom in" icon="zoomIn" onClick={() => zoom(ZOOM_IN)} />
        <IconButton label="Zoom out" icon="zoomOut" onClick={() => zoom(ZOOM_OUT)} />
        <IconButton label="Zoom to fit" icon="zoomToFit" onClick={() => view.value = fullView(axis.value)} />
      </div>
      {branch.value !== null && hasTimestamps(branch.value) ? <AxisUnitSwitch /> : null}
      <TestSelector />
      <BranchSelector />
    </div>
  );
}

/** Switches the axis between time, which shows gaps, and steps, which separates bursts. */
function AxisUnitSwitch(): JSX.Element {
  return (
    <label class="scale">
      <input
        type="checkbox"
        role="switch"
        checked={axis.value.scale === "steps"}
        onChange={(event) => setScale(event.currentTarget.checked ? "steps" : "time")}
      />{" "}
      space steps evenly
    </label>
  );
}

function FollowToggle(): JSX.Element {
  return (
    <label class="follow">
      <input
        type="checkbox"
        checked={following.value}
        onChange={(event) => {
          following.value = event.currentTarget.checked;
          if (following.value) goToEnd();
        }}
      />{" "}
      follow
    </label>
  );
}

function TestSelector(): JSX.Element | null {
  const { test = 0, tests = [] } = branch.value ?? {};
  if (tests.length < 2) return null;
  return (
    <select aria-label="Test" value={test} onChange={({ currentTarget }) => openTest(Number(currentTarget.value))}>
      {tests.map((name, i) => <option key={i} value={i}>{name}</option>)}
    </select>
  );
}

function BranchSelector(): JSX.Element | null {
  if (branches.value.length < 2) return null;
  return (
    <div class="branches" role="group" aria-label="Branches">
      {branches.value.map(({ branch: number, name }) => (
        <button
          key={number}
          type="button"
          aria-pressed={branchIndex.value === number}
          onClick={() => showBranch(number)}
        >
          {name}
        </button>
      ))}
      {branch.value !== null && branch.value.differsFrom > 0
        ? (
          <button type="button" class="link" onClick={() => jumpToStep(branch.value?.differsFrom ?? 0)}>
            differs from step {branch.value.differsFrom}
          </button>
        )
        : null}
    </div>
  );
}
