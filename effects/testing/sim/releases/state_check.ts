// Checks every state that a user's store shows in a simulation of releases. A state must be frozen, be equal to every other
// state with the same actions and `appVersion`, and keep the release's invariant.
import { reasonOf } from "../../../base/problem.ts";
import type { StoreRelease } from "./release.ts";
import type { Process, ReleaseWorld } from "./release_world.ts";
import type { TrackedState } from "./tracked_actions.ts";

const CONTEXT_CHARS = 60;

const MAX_SHOWN_CHARS = 300;

export class StateCheck {
  readonly #world: ReleaseWorld;
  readonly #releases: readonly StoreRelease[];
  /** The JSON of the state that an `appVersion` saw after a number of actions. */
  readonly #states = new Map<string, string>();

  constructor(world: ReleaseWorld, releases: readonly StoreRelease[]) {
    this.#world = world;
    this.#releases = releases;
  }

  check(process: Process, { ids, user }: TrackedState): void {
    if (process.isDead || ids.length === 0) return;
    const { appVersion = 0, invariant, migrate } = this.#releases[process.release];
    const key = `${appVersion} ${ids.length}`;
    const json = JSON.stringify(user);
    if (!isDeeplyFrozen(user)) return this.#world.failIn(process, "it was given a state that is not frozen.");
    const earlier = this.#states.get(key) ?? json;
    this.#states.set(key, json);
    if (earlier !== json) {
      const hint = migrate === undefined ? "" : "migrate must be pure, but ";
      return this.#world.failIn(process, `${hint}the same actions gave two states: ${showDifference(earlier, json)}`);
    }
    try {
      if (invariant?.(user) === false) throw new Error("the invariant returned false");
    } catch (error) {
      this.#world.failIn(process, `${reasonOf(error)}, for the state ${abbreviate(json)}`, error);
    }
  }
}

function isDeeplyFrozen(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  return Object.isFrozen(value) && Object.values(value).every(isDeeplyFrozen);
}

/** Shows two different texts from shortly before their first difference. */
function showDifference(a: string, b: string): string {
  let common = 0;
  while (a[common] === b[common]) common++;
  const start = Math.max(0, common - CONTEXT_CHARS);
  return [a, b].map((text) => (start > 0 ? "…" : "") + abbreviate(text.slice(start))).join(" and ");
}

function abbreviate(json: string): string {
  return json.length <= MAX_SHOWN_CHARS ? json : `${json.slice(0, MAX_SHOWN_CHARS)}…`;
}
