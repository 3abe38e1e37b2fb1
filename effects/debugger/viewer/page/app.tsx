// The page's layout: a header, and either the playground or the replay of a recording.
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { many } from "../../../describe/describe.ts";
import { hasTimestamps } from "./axis.ts";
import { Toolbar } from "./toolbar.tsx";
import { Events } from "./events.tsx";
import { formatTimeRange } from "./format_time.ts";
import { ForkForm } from "./fork_form.tsx";
import { Icon, IconButton } from "./icon.tsx";
import { KEYS, listenToKeys, timelineShortcut } from "./keys.ts";
import { Legend, LegendDetails } from "./legend.tsx";
import { Logs } from "./logs.tsx";
import { MinimapView } from "./minimap_view.tsx";
import { Nodes } from "./nodes.tsx";
import { openFiles, showTab } from "./open.ts";
import { Playground } from "./playground/playground.tsx";
import { IllustrationNote, Violations } from "./violations.tsx";
import { LanesView } from "./stage.tsx";
import {
  branch,
  errorMessage,
  isLogged,
  live,
  loadingFile,
  nodeName,
  playbackPosition,
  progress,
  selectedDetails,
  selectedFinding,
  status,
  tab,
  waitReason,
  wantedFile,
} from "./store.ts";
import { StepPanel } from "./step_panel.tsx";
import { describeFinding } from "../../../runtime/findings/describe_finding.ts";
import { selectFinding } from "./navigation.ts";
import { toggleTheme } from "./theme.ts";
import { find } from "./requests.ts";
import { namesIn } from "./file_identity.ts";

export function App(): JSX.Element {
  const hasTimeline = tab.value === "replay" && branch.value !== null;
  const replayTab = hasTimeline ? <Replay /> : <StartScreen />;
  return (
    <>
      <header>
        <h1>raftfold</h1>
        <nav class="buttons" aria-label="Mode">
          <button type="button" aria-pressed={tab.value === "playground"} onClick={() => showTab("playground")}>
            Playground
          </button>
          <button type="button" aria-pressed={tab.value === "replay"} onClick={() => showTab("replay")}>
            Replay
          </button>
        </nav>
        {hasTimeline
          ? (
            <>
              <Summary />
              <SearchBox />
            </>
          )
          : null}
        <div class="buttons tools">
          <OpenButton />
          <IconButton label="Light or dark" icon="theme" onClick={toggleTheme} />
        </div>
      </header>
      {tab.value === "playground" ? <Playground /> : replayTab}
      <ErrorBanner />
    </>
  );
}

function Replay(): JSX.Element {
  useLayoutEffect(() => listenToKeys((event) => timelineShortcut(event, { search: focusSearch, fork: openFork })), []);
  return (
    <main>
      <Announcement />
      <aside aria-label="What happened">
        <Violations />
        <Findings />
        <Events />
      </aside>
      <div class="time">
        <IllustrationNote />
        <MinimapView />
        <LanesView />
        <Legend />
        <Toolbar />
        <Status />
      </div>
      <div class="panels">
        <div>
          <StepPanel />
          <ForkForm />
          <Help />
        </div>
        <div>
          {isLogged.value ? null : <Logs />}
          <Nodes />
        </div>
      </div>
    </main>
  );
}

function OpenButton(): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <button type="button" title="Open a log, or drop one on the page" onClick={() => input.current?.click()}>
        {loadingFile.value === null ? "Open…" : "Opening …"}
      </button>
      <input
        ref={input}
        type="file"
        multiple
        hidden
        onChange={({ currentTarget }) => {
          if (currentTarget.files?.length) void openFiles([...currentTarget.files]);
          currentTarget.value = ""; // so that choosing the same file again reloads it
        }}
      />
    </>
  );
}

/** An error banner, fixed to the viewport. */
function ErrorBanner(): JSX.Element | null {
  if (errorMessage.value === "") return null;
  return (
    <div class="problem">
      <p role="alert">{errorMessage.value}</p>
      <button type="button" aria-label="Close" title="Close" onClick={() => errorMessage.value = ""}>
        <Icon name="close" />
      </button>
    </div>
  );
}

function StartScreen(): JSX.Element {
  if (wantedFile.value !== null) {
    return (
      <main class="opening">
        <p role="status">
          This page showed{" "}
          <b>{namesIn(wantedFile.value)}</b>, which stayed on your computer. Drop it here again, or choose Open.
        </p>
      </main>
    );
  }
  return (
    <main class="opening">
      {status.value === ""
        ? (
          <p>
            Drop a message log from raftfold, TinyKV or etcd-io/raft here, or choose Open. The file stays in your
            browser.
          </p>
        )
        : (
          <p role="status">
            {waitReason.value === "" ? status.value : waitReason.value}{" "}
            <progress max={1} value={progress.value} aria-label="Loading progress" />
          </p>
        )}
    </main>
  );
}

/** Progress and status text. Renders nothing when idle. */
function Status(): JSX.Element | null {
  if (progress.value < 1 && !live.value) {
    return (
      <p class="status" role="status">
        Reading the rest … <progress max={1} value={progress.value} aria-label="Loading progress" />
      </p>
    );
  }
  const text = status.value === "" ? waitReason.value : status.value;
  return text === "" ? null : <p class="status" role="status">{text}</p>;
}

function Help(): JSX.Element {
  return (
    <details class="help">
      <summary>Keys and symbols</summary>
      <dl>
        {KEYS.map(([keys, what]) => (
          <div key={keys}>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
      <LegendDetails />
    </details>
  );
}

/** The size and time range of the timeline. */
function Summary(): JSX.Element | null {
  const { value } = branch;
  if (value === null) return null;
  const parts = [`${many(value.length, "step")} of ${many(value.nodes.length, "node")}`];
  if (live.value) parts.push(waitReason.value === "" ? "live" : "not updating");
  else if (hasTimestamps(value)) parts.push(formatTimeRange(value.columns.at[0], value.columns.at[value.length - 1]));
  return <span class="what">{parts.join(", ")}</span>;
}

/** The selected step, for screen readers. */
function Announcement(): JSX.Element {
  const { value } = selectedDetails;
  // Stay silent during playback, which is too fast to read aloud.
  const text = value === null || value.number === 0 || playbackPosition.value !== null
    ? ""
    : `Step ${value.number}, node ${nodeName(value.node)}: ${value.input}`;
  return <p class="announce" aria-live="polite">{text}</p>;
}

function focusSearch(): void {
  document.getElementById("search")?.focus();
}

function openFork(): void {
  const details = document.getElementById("fork");
  if (details instanceof HTMLDetailsElement) details.open = true;
  details?.querySelector("summary")?.focus();
}

export function Findings(): JSX.Element | null {
  const { allClear, findings } = branch.value ?? { allClear: "", findings: [] };
  if (allClear === "" && findings.length === 0) return null;
  return (
    <section class="findings" aria-labelledby="findings">
      <h2 id="findings">What happened</h2>
      {allClear === "" ? null : <p>{allClear}</p>}
      <ol>
        {findings.map((finding, i) => (
          <li key={i}>
            <button
              type="button"
              aria-pressed={finding === selectedFinding.value}
              onClick={() => selectFinding(finding)}
            >
              {describeFinding(finding)}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

const SEARCH_TERMS = "Search: key, time of day, term, index, node, ticket, step, message, election, commit, lost, late";

function SearchBox(): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget;
    if (!(form instanceof HTMLFormElement)) return;
    const direction = event.submitter?.getAttribute("value") === "back" ? "backwards" : "forwards";
    void find(String(new FormData(form).get("query") ?? ""), direction);
  };
  return (
    <form class="search" role="search" onSubmit={submit}>
      <input
        id="search"
        name="query"
        type="search"
        placeholder={`term ${branch.value?.columns.term.at(-1) ?? 0}`}
        title={SEARCH_TERMS}
        aria-label={SEARCH_TERMS}
        onKeyDown={(event) => {
          if (event.key === "Escape") event.currentTarget.blur();
        }}
      />
      <button type="submit" value="on" aria-label="Search forwards" title="Search forwards">
        <Icon name="down" />
      </button>
      <button type="submit" value="back" aria-label="Search backwards" title="Search backwards">
        <Icon name="up" />
      </button>
    </form>
  );
}
