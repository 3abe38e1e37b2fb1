// The playground: an interactive Raft cluster that runs the real reducer in the page.
import type { JSX } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { listenToKeys } from "../keys.ts";
import { KEYS, NodeActions, Playback, SaveButtons, Scenarios, shortcut } from "./controls.tsx";
import { Explanations, Guide, InFlight, LogTable } from "./panels.tsx";
import { Ring } from "./ring.tsx";
import { animate, syncLink } from "./store.ts";

export function Playground(): JSX.Element {
  useLayoutEffect(() => listenToKeys(shortcut), []);
  useLayoutEffect(animate, []);
  useLayoutEffect(syncLink, []);
  return (
    <main class="playground" onClick={releaseFocus}>
      <Scenarios />
      <Guide />
      <section class="board">
        <Ring />
        <Playback />
        <NodeActions />
      </section>
      <LogTable />
      <Explanations />
      <InFlight />
      <SaveButtons />
      <p class="row shortcuts legend">
        {KEYS.map(([keys, description]) => (
          <span key={keys}>
            <kbd>{keys}</kbd> {description}
          </span>
        ))}
      </p>
    </main>
  );
}

// After a mouse click, Space should pause instead of pressing that button again. Keyboard clicks have a `detail` of 0.
function releaseFocus({ detail, target }: MouseEvent): void {
  if (detail > 0 && target instanceof Element) target.closest("button")?.blur();
}
