// The steps with which `shrink.ts` makes a script smaller. A candidate is adopted only if playing it still violates the
// property. Each play costs one of a limited number of tries.
import type { Reducer } from "../../recording/mod.ts";
import { minimizeWith, type Tries } from "../../base/collections/minimize.ts";
import type { Script } from "./script.ts";
import { play } from "./play_script.ts";
import { simplerLines, simplerScripts } from "./simpler.ts";
import { complexityOf } from "./simpler_values.ts";
import { type AnyProperty, type Objection, objectionTo } from "./property.ts";

/** For longer scripts, suffixes are tried first. */
const LONG_SCRIPT_LINES = 1_024;

const SHORTEST_SUFFIX_LINES = 16;

/** Makes one line outweigh any simplification of values. */
const LINE_WEIGHT = 1e6;

/** Holds the smallest script so far that violates the property. Each public method tries one way to make it smaller. */
export class ScriptSearch {
  best: Script;
  /** The violation of the latest candidate that had one. It is reported if a flaky property accepts `best` after all. */
  latestObjection: Objection | null = null;
  readonly tries: Tries;
  readonly #property: AnyProperty;
  readonly #step: Reducer;

  constructor(script: Script, property: AnyProperty, step: Reducer, tries: Tries) {
    this.best = script;
    this.tries = tries;
    this.#property = property;
    this.#step = step;
  }

  /** Replaces a long script with the shortest of its suffixes that still violates the property. */
  startLater(): void {
    for (const suffix of suffixScripts(this.best, this.#step)) {
      if (this.#adopt(suffix)) return;
    }
  }

  removeLines(): void {
    const script = this.best;
    const lines = minimizeWith(
      script.lines,
      (lines) => this.#upToViolation({ ...script, lines })?.lines ?? null,
      this.tries,
    );
    this.best = { ...script, lines };
  }

  /** Simplifies the whole script and then each line, until nothing improves. */
  simplifyValues(): void {
    let before: Script | null = null;
    while (before !== this.best && !this.tries.over) {
      before = this.best;
      this.#improveFully(simplerScripts);
      for (let i = this.best.lines.length - 1; i >= 0; i--) this.#improveFully((best) => withSimplerLine(best, i));
    }
  }

  #improveFully(candidatesOf: (best: Script) => Iterable<Script>): void {
    let hasImproved = true;
    while (hasImproved) hasImproved = this.#adoptFirstSmaller(candidatesOf(this.best));
  }

  #adoptFirstSmaller(candidates: Iterable<Script>): boolean {
    for (const candidate of candidates) {
      if (this.tries.over) return false;
      if (sizeOf(candidate) < sizeOf(this.best) && this.#adopt(candidate)) return true;
    }
    return false;
  }

  /** Spends a try on `candidate`, and makes it the best script if it violates the property. */
  #adopt(candidate: Script): boolean {
    this.tries.take(this.best.lines.length);
    const violating = this.#upToViolation(candidate);
    if (violating !== null) this.best = violating;
    return violating !== null;
  }

  /** Returns the lines of `candidate` up to its violation, or null if it has none. */
  #upToViolation(candidate: Script): Script | null {
    const objection = objectionTo(candidate, this.#property, this.#step);
    if (objection === null) return null;
    this.latestObjection = objection;
    return { ...candidate, lines: objection.lines };
  }
}

/** Yields suffixes of a long single-node script, each starting from the state at that point. */
function* suffixScripts(script: Script, reducer: Reducer): Generator<Script> {
  const { lines, nodes } = script;
  if (lines.length <= LONG_SCRIPT_LINES || nodes.length !== 1) return;
  const states = nodes.slice();
  for (const happened of play(script, reducer)) states.push("outbox" in happened ? happened.after : happened.node);
  for (let length = SHORTEST_SUFFIX_LINES; length <= LONG_SCRIPT_LINES; length *= 4) {
    const from = lines.length - length;
    yield { nodes: [states[from]], lines: lines.slice(from) };
  }
}

function* withSimplerLine(script: Script, i: number): Generator<Script> {
  if (i >= script.lines.length) return; // an earlier improvement has moved the violation before this line
  for (const line of simplerLines(script.lines[i])) yield { ...script, lines: script.lines.with(i, line) };
}

/** Ranks scripts by number of lines, then by the size of their values. */
export function sizeOf({ nodes, lines }: Script): number {
  return LINE_WEIGHT * lines.length + complexityOf(lines) + complexityOf(nodes);
}
