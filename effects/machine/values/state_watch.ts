// Looks for a value in a state that no snapshot could hold, so that the mistake shows long before the next snapshot.
import { searchUnkept, VALUES_PER_STEP } from "./unkept.ts";
import type { Subject } from "./value_paths.ts";

/** The pause between two searches. A state of 100 MB then takes a few percent of a core, and is searched twice a minute. */
const PAUSE_MS = 20_000;
const VALUES_PER_MS = 1_000;

export class StateWatch {
  readonly #subject: Subject;
  #search: Generator<void, string | null> | null = null;
  /** The first search comes soon, because a new program shows its mistake in its first commands. */
  #pauseMs = 1_000;
  #hasChanged = false;
  #hasFound = false;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  /** A decoded state needs no search, and its program is not new. */
  restored(): void {
    this.#pauseMs = PAUSE_MS;
  }

  changed(): void {
    this.#hasChanged = true;
  }

  /** Continues the search for one tick of `ms`. Returns what it has found, unless the search before has found something too. */
  tick(state: unknown, ms: number): string | null {
    if (this.#search === null) {
      this.#pauseMs -= ms;
      if (this.#pauseMs > 0 || !this.#hasChanged) return null;
      this.#hasChanged = false;
      this.#search = searchUnkept(this.#subject, state);
    }
    for (let values = 0; values < ms * VALUES_PER_MS; values += VALUES_PER_STEP) {
      const { done, value } = nextOf(this.#search);
      if (!done) continue;
      const isNew = !this.#hasFound;
      this.#search = null;
      this.#pauseMs = PAUSE_MS;
      this.#hasFound = value !== null;
      return isNew ? value : null;
    }
    return null;
  }
}

/** A proxy may throw, which would fail the snapshot too. */
function nextOf(search: Generator<void, string | null>): IteratorResult<void, string | null> {
  try {
    return search.next();
  } catch (error) {
    return { done: true, value: `reading the state throws ${error}` };
  }
}
