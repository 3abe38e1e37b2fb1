// Stores the page's state in the browser's history, so that reloading and the back button restore it.
//
// Each of the two tabs describes its state as a URL fragment. The URL shows that of the visible tab, and `history.state`
// holds both. A "session" is a series of history entries in which the playground's runs have only grown.
import { type Tab, tab } from "./store.ts";

interface EntryState extends Readonly<Record<Tab, string>> {
  /** Going back within a session only moves the cursor, and keeps the later forks. */
  readonly sessionId: string;
}

let state: EntryState = { playground: "", replay: "", sessionId: "", ...history.state };

/** The latest fragment of a tab, or "". */
export function fragmentOf(which: Tab): string {
  return state[which];
}

/** Records a tab's fragment, and shows it in the URL if that tab is visible. */
export function setFragment(which: Tab, fragment: string): void {
  state = { ...state, [which]: fragment };
  const url = which === tab.peek() ? fragment : location.hash || "#";
  // Browsers limit how often a page may change its history.
  if (url === location.hash && JSON.stringify(state) === JSON.stringify(history.state)) return;
  history.replaceState(state, "", url);
}

/** Begins a new entry, so that the back button returns to the current one. */
export function pushEntry(): void {
  history.pushState(state, "", location.hash || "#");
}

/** Call when the playground's runs are replaced. Passing `id` continues the session of an earlier entry. */
export function beginSession(id: string = String(Math.random())): void {
  state = { ...state, sessionId: id };
}

/** The session of the browser's current entry, if the page has written that entry. */
export function sessionOfEntry(): string | undefined {
  return history.state?.sessionId;
}

export function isEntryOfThisSession(): boolean {
  return sessionOfEntry() === state.sessionId;
}
