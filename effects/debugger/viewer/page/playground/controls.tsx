// The playground's controls: scenarios, playback, node actions, saving and keyboard shortcuts.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { PRESETS } from "../../playground/presets.ts";
import { MAX_COMMAND_CHARS, toDenoTest } from "../../playground/run.ts";
import { IconButton } from "../icon.tsx";
import {
  act,
  cluster,
  cursor,
  fork,
  frames,
  link,
  load,
  playing,
  preset,
  runIndex,
  runs,
  seek,
  selectedNode,
  selectRun,
  speed,
  stepBack,
  stepForward,
  updateUrl,
} from "./store.ts";
import { errorMessage } from "../store.ts";

/** The command to propose. If it is empty, a numbered one is used. */
const command = signal("");

const copiedLink = signal("");

/** The keyboard shortcuts and their descriptions, for the help panel. */
export const KEYS: readonly (readonly [keys: string, description: string])[] = [
  ["Space", "play or pause"],
  ["← →", "previous or next event"],
  ["1–5", "select a node"],
  ["T", "time out"],
  ["S", "stop or restart"],
  ["P", "propose"],
  ["I", "isolate"],
  ["H", "heal"],
  ["D", "drop the oldest message"],
  ["F", "fork"],
];

/** The action of a shortcut key, if any. */
export function shortcut({ key }: KeyboardEvent): (() => void) | null {
  if (cluster.value.ids.includes(Number(key))) return () => selectedNode.value = Number(key);
  const actions: Readonly<Record<string, () => void>> = {
    " ": togglePlay,
    arrowleft: stepBack,
    arrowright: stepForward,
    t: timeOut,
    s: togglePower,
    p: propose,
    i: isolate,
    h: heal,
    d: dropOldest,
    f: fork,
  };
  return actions[key.toLowerCase()] ?? null;
}

export function Scenarios(): JSX.Element {
  return (
    <div class="row scenarios" role="group" aria-label="Scenario">
      {PRESETS.map((scenario) => (
        <button
          key={scenario.id}
          type="button"
          aria-pressed={scenario.id === preset.value.id}
          onClick={() => load(scenario)}
        >
          {scenario.title}
        </button>
      ))}
    </div>
  );
}

export function SaveButtons(): JSX.Element {
  // Both save the whole run, even after a rewind.
  const saveLog = (): void => download("playground.jsonl", frames.value[frames.value.length - 1].cluster.messageLog());
  const saveTest = (): void => download("playground_test.ts", toDenoTest(preset.value, frames.value));
  return (
    <div class="row saving">
      <button type="button" onClick={saveLog}>Save message log</button>
      <button type="button" onClick={saveTest}>Save as deno test</button>
      <button type="button" onClick={copyLink}>{copiedLink.value === link.value ? "Link copied" : "Copy link"}</button>
    </div>
  );
}

export function Playback(): JSX.Element {
  return (
    <div class="row playback" role="group" aria-label="Playback">
      <div class="buttons">
        <IconButton label="Previous event" icon="previous" onClick={stepBack} />
        <IconButton
          label={playing.value ? "Pause" : "Play"}
          icon={playing.value ? "pause" : "play"}
          onClick={togglePlay}
        />
        <IconButton label="Next event" icon="next" onClick={stepForward} />
      </div>
      <input
        type="range"
        aria-label="Rewind"
        aria-valuetext={`tick ${cluster.value.now}`}
        min={0}
        max={frames.value.length - 1}
        value={cursor.value}
        onInput={(event) => seek(Number(event.currentTarget.value))}
      />
      <span class="where">tick {cluster.value.now}</span>
      <select
        aria-label="Speed"
        value={speed.value}
        onChange={(event) => speed.value = Number(event.currentTarget.value)}
      >
        {[0.25, 0.5, 1, 2, 4, 8].map((factor) => <option key={factor} value={factor}>{factor}×</option>)}
      </select>
      {runs.value.length < 2 ? null : (
        <select
          aria-label="Run"
          value={runIndex.value}
          onChange={(event) => selectRun(Number(event.currentTarget.value))}
        >
          {runs.value.map((_, i) => <option key={i} value={i}>{i === 0 ? "Original" : `Fork ${i}`}</option>)}
        </select>
      )}
      <button type="button" onClick={fork}>Fork</button>
      <button type="button" onClick={() => load(preset.value)}>Reset</button>
    </div>
  );
}

// Unavailable buttons use aria-disabled, because a disabled button loses the focus when the node's role changes.
export function NodeActions(): JSX.Element {
  const id = selectedNode.value;
  const isUp = cluster.value.isUp(id);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    propose();
    // The shortcuts, such as Space, do not work while the field has the focus.
    if (document.activeElement instanceof HTMLInputElement) document.activeElement.blur();
  };
  return (
    <div class="actions" role="group" aria-label={`Actions for node ${id}`}>
      <div class="row">
        <b>Node {id}</b>
        <button type="button" onClick={togglePower}>{isUp ? "Stop" : "Restart"}</button>
        <button type="button" aria-disabled={!canTimeOut()} onClick={timeOut}>Time out</button>
        <form onSubmit={submit}>
          <input
            type="text"
            aria-label="Command"
            maxLength={MAX_COMMAND_CHARS}
            placeholder={defaultCommand()}
            value={command.value}
            onInput={(event) => command.value = event.currentTarget.value}
          />
          <button type="submit" aria-disabled={!isUp}>Propose</button>
        </form>
      </div>
      <div class="row">
        <b>Links</b>
        {cluster.value.ids.filter((peer) => peer !== id).map((peer) => {
          const isOpen = cluster.value.isConnected(id, peer);
          return (
            <button
              key={peer}
              type="button"
              role="switch"
              aria-checked={isOpen}
              aria-label={`Link to node ${peer}`}
              onClick={() => act([isOpen ? "disconnect" : "connect", id, peer])}
            >
              {peer}
            </button>
          );
        })}
        <button type="button" onClick={isolate}>Isolate</button>
        <button type="button" onClick={heal}>Heal</button>
      </div>
    </div>
  );
}

function togglePlay(): void {
  playing.value = !playing.value;
}

function togglePower(): void {
  act([cluster.value.isUp(selectedNode.value) ? "crash" : "restart", selectedNode.value]);
}

function canTimeOut(): boolean {
  return cluster.value.isUp(selectedNode.value) && cluster.value.node(selectedNode.value).role !== "leader";
}

function timeOut(): void {
  if (canTimeOut()) act(["campaign", selectedNode.value]);
}

function defaultCommand(): string {
  return `x=${frames.value.filter(({ action }, i) => i <= cursor.value && action?.[0] === "propose").length + 1}`;
}

function propose(): void {
  if (!cluster.value.isUp(selectedNode.value)) return;
  const text = command.value === "" ? defaultCommand() : command.value.trim().toWellFormed();
  if (text !== "") act(["propose", text, selectedNode.value]);
  command.value = "";
}

function isolate(): void {
  act(["partition", selectedNode.value]);
}

function heal(): void {
  act(["heal"]);
}

function dropOldest(): void {
  const [packet] = cluster.value.inFlight();
  if (packet !== undefined) act(["drop", { id: packet.id }]);
}

async function copyLink(): Promise<void> {
  playing.value = false;
  updateUrl();
  try {
    await navigator.clipboard.writeText(location.href);
    copiedLink.value = location.hash;
  } catch {
    errorMessage.value = "The browser does not let this page copy. The link is in the address bar.";
  }
}

function download(name: string, text: string): void {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  // Some browsers read the URL only after the user confirms the download.
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
