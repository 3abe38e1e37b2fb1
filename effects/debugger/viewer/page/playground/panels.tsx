// The playground's panels: the scenario guide, the logs, the explanations and the messages in flight.
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Node } from "../../../../../core/node.ts";
import { detailsOf } from "../../../../describe/describe.ts";
import { RoleIcon } from "../role_icon.tsx";
import { PacketSymbol } from "./packets.tsx";
import {
  act,
  cluster,
  cursor,
  frame,
  frames,
  playing,
  preset,
  runIndex,
  runs,
  seek,
  showRoutine,
  visibleNotes,
} from "./store.ts";

const MIN_COLUMNS = 12;
const MAX_COLUMNS = 100;
const MAX_NOTES = 60;

export function Guide(): JSX.Element {
  const { title, chapters } = preset.value;
  const { chapter } = frame.value;
  const hasMore = runIndex.value === 0 && typeof frames.value[cursor.value + 1]?.chapter === "number";
  return (
    <section class="guide" aria-label="Scenario guide">
      <div class="row">
        <h2>{title}</h2>
        {chapters.map((_, i) => (
          <button
            key={i}
            type="button"
            aria-label={`Step ${i + 1}`}
            aria-pressed={i === chapter}
            onClick={() => seek(runs.value[0].findLastIndex((frame) => frame.chapter === i), 0)}
          >
            {i + 1}
          </button>
        ))}
        {hasMore
          ? (
            <button type="button" class="primary" aria-disabled={playing.value} onClick={() => playing.value = true}>
              Continue
            </button>
          )
          : null}
      </div>
      <p aria-live="polite">
        {chapter === null
          ? "Select a node to stop it, time it out or propose a command. Click a link to break it, or a message to drop it. Rewind and act differently to fork the run."
          : chapters[chapter].caption}
      </p>
    </section>
  );
}

export function LogTable(): JSX.Element {
  const region = useRef<HTMLDivElement>(null);
  const nodes = cluster.value.ids.map((id) => cluster.value.node(id));
  const last = Math.max(...nodes.map(({ log }) => log.lastIndex));
  const indexes = Array.from({ length: Math.max(last, MIN_COLUMNS) }, (_, i) => i + 1).slice(-MAX_COLUMNS);
  useEffect(() => {
    const cell = region.current?.querySelectorAll("th")[indexes.indexOf(last) + 1];
    if (cell && region.current) {
      region.current.scrollLeft = cell.offsetLeft + cell.offsetWidth - region.current.clientWidth;
    }
  }, [last]);
  return (
    <section class="entries">
      <h2>Logs</h2>
      <div ref={region} class="scroll" tabIndex={0} role="region" aria-label="Logs">
        <table>
          <thead>
            <tr>
              <th scope="col">index</th>
              {indexes.map((index) => <th key={index} scope="col">{index}</th>)}
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <tr key={node.id}>
                <th scope="row">
                  <RoleIcon role={cluster.value.isUp(node.id) ? node.role : "down"} /> {node.id}
                </th>
                {indexes.map((index) => <EntryCell key={index} node={node} index={index} />)}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="legend">
        Each entry shows its term and command. Solid entries are committed; dashed entries are not yet. In the
        explanations, 3/2 is index 3 of term 2.
      </p>
    </section>
  );
}

function EntryCell({ node: { log, commit }, index }: { node: Node; index: number }): JSX.Element {
  if (index > log.lastIndex) return <td />;
  const { term, data } = log.at(index);
  const command = new TextDecoder().decode(data) || "no-op";
  const state = index <= commit ? "committed" : "uncommitted";
  return (
    <td class={`entry term${term % 6} ${state}`} title={`${command}, term ${term}, ${state}`}>
      {term}
      <small>{command}</small>
    </td>
  );
}

export function Explanations(): JSX.Element {
  const items: JSX.Element[] = [];
  for (let i = cursor.value; i >= 0 && items.length < MAX_NOTES; i--) {
    const past = frames.value[i];
    const age = items.length === 0 ? "latest" : "";
    items.push(
      ...visibleNotes(past).map(({ kind, text }, j) => (
        <li key={`${i}-${j}`} class={age} data-kind={kind}>
          <span class="where">{past.cluster.now}</span> {text}
        </li>
      )).reverse(),
    );
  }
  return (
    <section class="notes">
      <div class="row">
        <h2>What happened</h2>
        <label>
          <input
            type="checkbox"
            checked={showRoutine.value}
            onChange={(event) => showRoutine.value = event.currentTarget.checked}
          />{" "}
          every message
        </label>
      </div>
      <ol tabIndex={0} aria-label="Explanations, newest first">
        {items.length > 0
          ? items
          : <li class="none">A follower starts an election when the timer around it runs out.</li>}
      </ol>
      <p class="announce" aria-live="polite">
        {playing.value ? "" : visibleNotes(frame.value).map(({ text }) => text).join(" ")}
      </p>
    </section>
  );
}

export function InFlight(): JSX.Element {
  const list = useRef<HTMLOListElement>(null);
  const packets = cluster.value.inFlight();
  const handle = (method: "deliver" | "drop", id: number): void => {
    list.current?.focus(); // the pressed button is about to disappear
    act([method, { id }]);
  };
  return (
    <section class="flight">
      <h2>In flight</h2>
      <ol ref={list} tabIndex={0} aria-label="Messages in flight" onFocusIn={() => playing.value = false}>
        {packets.length > 0 ? null : <li class="none">No messages.</li>}
        {packets.map(({ id, message }) => {
          const name = `${message.type} from ${message.from} to ${message.to}`;
          return (
            <li key={id}>
              <svg viewBox="-12 -12 24 24" width="20" height="20" aria-hidden="true">
                <PacketSymbol message={message} />
              </svg>
              <span>
                {message.from}→{message.to} {message.type}
                <small>
                  {[message.term > 0 ? `term ${message.term}` : "", detailsOf(message)].filter(Boolean).join(", ")}
                </small>
              </span>
              <button type="button" aria-label={`Deliver ${name}`} onClick={() => handle("deliver", id)}>
                Deliver
              </button>
              <button type="button" aria-label={`Drop ${name}`} onClick={() => handle("drop", id)}>Drop</button>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
