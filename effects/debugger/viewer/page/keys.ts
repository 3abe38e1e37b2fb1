// Keyboard shortcuts for the timeline.
import { play } from "./player.ts";
import { axis, selected, view } from "./store.ts";
import { goToEnd, goToStep, jumpToStep, nextEvent, nextStepOfNode, zoom, ZOOM_IN, ZOOM_OUT } from "./navigation.ts";
import { fullView } from "./view.ts";

/** The keyboard shortcuts and their descriptions, for the help panel. */
export const KEYS: readonly (readonly [keys: string, what: string])[] = [
  ["← →", "one step"],
  ["Shift ← →", "ten steps"],
  ["↑ ↓", "the previous or next step of the same node"],
  ["n p", "the next or previous event"],
  ["Home End", "the first or last step"],
  ["+ − 0", "zoom in, out or to fit"],
  ["Space", "play or pause"],
  ["/", "search"],
  ["f", "fork from here"],
];

/** Runs shortcuts, unless the focused element handles the key. Returns a function that stops listening. */
export function listenToKeys(shortcut: (event: KeyboardEvent) => (() => void) | null): () => void {
  const listener = (event: KeyboardEvent): void => {
    const { target } = event;
    if (target instanceof HTMLElement && handlesKey(target, event.key)) return;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const act = shortcut(event);
    if (act === null) return;
    event.preventDefault();
    act();
  };
  addEventListener("keydown", listener);
  return () => removeEventListener("keydown", listener);
}

/** Whether the focused element handles this key itself. */
function handlesKey(element: HTMLElement, key: string): boolean {
  const scrolls = element.matches(".scroll") && element.scrollWidth > element.clientWidth;
  if (scrolls && (key === "ArrowLeft" || key === "ArrowRight")) return true;
  if (element.matches("button, summary, [type=checkbox]")) return key === " " || key === "Enter";
  return element.matches("input:not([type=range]), textarea, select");
}

/** The timeline's action for a key, if any. */
export function timelineShortcut(
  { key, shiftKey }: KeyboardEvent,
  actions: { search(): void; fork(): void },
): (() => void) | null {
  switch (key) {
    case "ArrowLeft":
      return () => goToStep(selected.value - (shiftKey ? 10 : 1));
    case "ArrowRight":
      return () => goToStep(selected.value + (shiftKey ? 10 : 1));
    case "ArrowUp":
      return () => nextStepOfNode(-1);
    case "ArrowDown":
      return () => nextStepOfNode(1);
    case "n":
      return () => nextEvent(1);
    case "p":
      return () => nextEvent(-1);
    case "Home":
      return () => jumpToStep(0);
    case "End":
      return goToEnd;
    case "+":
    case "=":
      return () => zoom(ZOOM_IN);
    case "-":
      return () => zoom(ZOOM_OUT);
    case "0":
      return () => view.value = fullView(axis.value);
    case " ":
      return play;
    case "/":
      return actions.search;
    case "f":
      return actions.fork;
    default:
      return null;
  }
}
