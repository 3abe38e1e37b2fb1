// Chooses what the Replay tab shows once a recording is open: the step that the URL links to, or else the most relevant one.
// A branch is the recorded timeline or one of its forks.
import { batch } from "@preact/signals";
import type { Branch } from "../protocol.ts";
import { namesStep, parseFragment } from "./url_fragment.ts";
import { client } from "./client.ts";
import { fragmentOf, setFragment } from "./history.ts";
import { resolveLink, tryLink } from "./links.ts";
import { play } from "./player.ts";
import {
  axis,
  branches,
  branchIndex,
  forks,
  isLoaded,
  length,
  live,
  playbackPosition,
  selected,
  selectedDetails,
  selectedFinding,
  status,
  view,
} from "./store.ts";
import { goToEnd, jumpToStep, selectFinding, showBranch } from "./navigation.ts";
import { clampView, fullView, type View } from "./view.ts";

/** The initial view, kept to detect whether the user has navigated. */
let initialView: View | null = null;

/** The initially visible duration of a live cluster. */
const RECENT_MS = 20_000;

/** The URL fragment that starts playback. */
const PLAY_FRAGMENT = "#play";

/** The number of visible steps after following a link. */
const LINK_ZOOM_STEPS = 120;

export function setOnlyBranch(branch: Branch | null): void {
  batch(() => {
    branches.value = branch === null ? [] : [branch];
    forks.value = [];
    branchIndex.value = 0;
    selected.value = 0;
    selectedDetails.value = null;
    selectedFinding.value = null;
    playbackPosition.value = null;
    view.value = fullView(axis.value);
  });
}

export async function showFirstBranch(branch: Branch): Promise<void> {
  const shouldPlay = location.hash === PLAY_FRAGMENT && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  const isLinked = namesStep(fragmentOf("replay"));
  await batch(() => {
    setOnlyBranch(branch);
    status.value = "";
    if (isLinked) selected.value = Math.min(1, branch.length);
    else selectInitialStep(branch, { shouldPlay });
    initialView = view.value;
    return followLink(fragmentOf("replay"));
  });
}

/** Without a link, the page begins with what the user most likely wants to see. */
function selectInitialStep(branch: Branch, { shouldPlay }: { readonly shouldPlay: boolean }): void {
  const cited = Object.values(branch.safety?.steps ?? {}).find((number) => number > 0);
  if (cited !== undefined) zoomToStep(cited);
  else if (live.value) followFrom(RECENT_MS);
  else if (shouldPlay) play();
  else if (branch.findings.length > 0) selectFinding(branch.findings[0]);
  else selected.value = Math.min(1, branch.length);
}

/** Whether the user has neither zoomed nor panned since the branch was first shown. */
export function hasInitialView(): boolean {
  return view.value === initialView;
}

/** Shows the test, the forks and the step of a link into the open recordings. */
export function followLink(fragment: string = location.hash): Promise<void> {
  setFragment("replay", fragment || "#");
  return tryLink(async () => {
    const link = parseFragment(fragment);
    if (link === null || branches.value.length === 0) return;
    if (!isLoaded.value) {
      // The timeline is shown again once it is fully loaded.
      setOnlyBranch(null);
      status.value = "Looking for the step …";
      return;
    }
    if (link.test !== branches.value[0].test) {
      setOnlyBranch((await client.expect("opened", { type: "test", test: link.test })).branch);
    }
    const { branch, step } = await resolveLink(link);
    batch(() => {
      showBranch(branch);
      zoomToStep(step);
    });
  });
}

function followFrom(ms: number): void {
  const { scale, to } = axis.value;
  if (scale === "time") view.value = clampView({ from: to - ms, to }, axis.value);
  goToEnd();
}

/** Selects a step and zooms to its surroundings. */
function zoomToStep(step: number): void {
  const [from, to] = [step - LINK_ZOOM_STEPS / 2, step + LINK_ZOOM_STEPS / 2].map((at) =>
    Math.min(Math.max(1, at), length.value)
  );
  const { places } = axis.value;
  if (length.value > 0) {
    view.value = { from: places[from - 1], to: Math.max(places[to - 1], places[from - 1] + axis.value.minSpan) };
  }
  jumpToStep(step);
}
