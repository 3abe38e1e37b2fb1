// Validates the options of `startHost`, and fills in their defaults.
import { E } from "../../../core/fp_ts.ts";
import { MIN_MESSAGE_BYTES } from "../../../core/host/parts/protocol.ts";
import { DEFAULT_OPTIONS, type Options, options as validateOptions } from "../../../core/options.ts";
import { step } from "../../../core/step.ts";
import { markShell } from "../../json/shell_marks.ts";
import { isObject } from "../../json/struct.ts";
import { systemClock } from "../../base/clock/clock.ts";
import { hasMethod, isFunction } from "../../base/options/guards.ts";
import { systemRandom } from "../../base/random/random.ts";
import { areDistinctIds, definedOptions, isPositiveInteger, refuse } from "../../machine/validate.ts";
import type { StartHostOptions } from "./api.ts";

type GivenOptions = Omit<StartHostOptions<unknown>, "machine">;

/** Passes a warning to `onWarning`, and never throws. The text continues a sentence that begins with the node's name. */
export type Warn = (text: string) => void;

export interface Settings extends Required<Omit<GivenOptions, "snapshotEvery">> {
  readonly snapshotEvery?: number;
  readonly raft: Options;
}

const DEFAULTS = {
  forward: false,
  maxMessageBytes: Infinity,
  tickMs: 100,
  raft: {},
  clock: systemClock,
  random: systemRandom,
  step,
  onLeaderChange(): void {},
  onStateChange(): void {},
  onWarning: (message: string): void => console.warn(message),
};

/** Releases without these options have refused them as own fields, but a program's class may have members of these names. */
const NOT_INHERITED: readonly string[] = ["maxMessageBytes", "onStateChange", "onWarning"];

export const REQUIREMENTS: Readonly<
  Record<keyof GivenOptions | "machine", readonly [string, (value: unknown) => boolean]>
> = {
  id: ["a positive integer", isPositiveInteger],
  voters: ["a non-empty array of distinct positive integers", (ids) => areDistinctIds(ids) && ids.length > 0],
  storage: [
    "an object with read and write, such as memoryHostStorage() or the result of openFileStorage",
    (storage) => hasMethod("read")(storage) && hasMethod("write")(storage),
  ],
  send: ["a function", isFunction],
  machine: ["an object with initial and apply", (machine) => machine === undefined || isMachine(machine)],
  forward: ["true or false", (forward) => typeof forward === "boolean"],
  maxMessageBytes: [
    `a number of at least ${MIN_MESSAGE_BYTES}`,
    (bytes) => typeof bytes === "number" && bytes >= MIN_MESSAGE_BYTES,
  ],
  onLeaderChange: ["a function", isFunction],
  onStateChange: ["a function", isFunction],
  onWarning: ["a function", isFunction],
  tickMs: ["a positive number", (ms) => Number.isFinite(ms) && Number(ms) > 0],
  snapshotEvery: [
    "a positive integer or Infinity",
    (count = Infinity) => count === Infinity || isPositiveInteger(count),
  ],
  raft: ["an object", isObject],
  clock: ["a Clock, such as new SimulatedClock()", hasMethod("after")],
  random: ["a Random, such as seededRandom(1)", hasMethod("next")],
  step: ["a function, such as recordLog().step", isFunction],
};

/** Other values would need leases, forwarding, reports of health, or a host that supervises membership changes. */
const FIXED_RAFT: Partial<Options> = {
  readOnlyOption: "safe",
  promiseMs: 0,
  disableProposalForwarding: true,
  autoTransfer: false,
  stallProbation: false,
  disableConfChangeValidation: false,
  stepDownOnRemoval: true,
};

const DEFAULT_RAFT: Partial<Options> = {
  preVote: true, // a node that was partitioned does not depose the leader
  checkQuorum: true,
  exchangeCommit: true, // elections continue if the leader is lost during a membership change
  maxSizePerMsg: 100_000,
};

/** Throws a `TypeError` for the first invalid option. */
export function settingsOf(given: GivenOptions): Settings {
  const defined = definedOptions(given, Object.keys(REQUIREMENTS));
  for (const name of NOT_INHERITED) if (!Object.hasOwn(given, name)) Reflect.deleteProperty(defined, name);
  const settings = { ...DEFAULTS, ...defined };
  for (const [name, [requirement, isValid]] of Object.entries(REQUIREMENTS)) {
    const value = Reflect.get(settings, name);
    if (!isValid(value)) refuse(name, requirement, value);
  }
  const raft = raftOptions(definedOptions(settings.raft, Object.keys(DEFAULT_OPTIONS)));
  return { ...settings, voters: [...settings.voters], raft };
}

function raftOptions(given: Partial<Options>): Options {
  for (const [name, value] of Object.entries(given)) {
    const fixed = Reflect.get(FIXED_RAFT, name) ?? value;
    if (!Object.is(value, fixed)) refuse(`raft.${name}`, `${fixed} in startHost`, value);
    const type = typeof Reflect.get(DEFAULT_OPTIONS, name);
    const givenType = typeof value;
    if (givenType !== type) refuse(`raft.${name}`, `a ${type}`, value);
  }
  const options = validateOptions({ ...DEFAULT_RAFT, ...given, ...FIXED_RAFT });
  if (E.isLeft(options)) throw new TypeError(`raft.${options.left.message.replaceAll("`", "")}`);
  return markShell(options.right, "startHost");
}

function isMachine(machine: unknown): boolean {
  return isObject(machine) && "initial" in machine && isFunction(machine.apply);
}
