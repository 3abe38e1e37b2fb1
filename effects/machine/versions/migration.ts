// Calls a version's `migrate`, and compares two runs of it. A node and `checkMachine` share this.
import { reasonOf } from "../../base/reason.ts";
import { Environment, type Setting, withWrappedGlobals } from "../check/environment.ts";
import { hashValue } from "../marks/state_hash.ts";
import type { Link } from "./chain.ts";

/** The clocks and random numbers of the two runs of a trial. */
export const TRIAL_SETTINGS: readonly Setting[] = [{ clock: "early", random: "low" }, {
  clock: "late",
  random: "high",
}];

/** With an `environment`, `migrate` sees its clock and its random numbers. */
export function callMigrate(link: Link, state: unknown, time: number, environment?: Environment): unknown {
  const { migrate } = link;
  if (migrate === undefined) return state;
  const result = environment === undefined
    ? migrate(state, time)
    : withWrappedGlobals("global", ({ within }) => within(environment, () => migrate(state, time)));
  if (result === undefined || typeof Object(result).then === "function") {
    throw new TypeError("migrate must return the new state, and must not be async.");
  }
  return result;
}

export function migrationFailure(link: Link, cause: unknown): Error {
  return new Error(`The migration to version ${link.version} fails: ${reasonOf(cause).replace(/\.$/, "")}.`, { cause });
}

/** One run of a trial. */
export class TrialRun {
  readonly environment: Environment;
  #hash: string | null = null;

  constructor(setting: Setting) {
    this.environment = new Environment(setting);
  }

  /** Only a hash of the result is kept, so that the two results are not in memory together. */
  ended(state: unknown): void {
    this.#hash = hashValue(state);
  }

  /** Like `ended`, for a caller that has hashed the state. */
  endedWithHash(hash: string | null): void {
    this.#hash = hash;
  }

  /** Throws if the other run has ended with another state. */
  requireSameAs(other: TrialRun, link: Link): void {
    if (this.#hash === other.#hash) return;
    const { clock, random } = this.environment.called;
    const calls = [...clock, ...random];
    const cause = calls.length === 0
      ? "It may depend on something outside the state"
      : `It calls ${calls.join(" and ")}`;
    throw migrationFailure(link, `migrate gives another state each time. ${cause}. Use only its two arguments`);
  }
}
