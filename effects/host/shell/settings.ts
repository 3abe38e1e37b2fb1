// Validates the options of `startHost`, and fills in their defaults.
import { formatValue } from "../../../core/arguments/format_value.ts";
import type { NodeId } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { MIN_MESSAGE_BYTES } from "../../../core/host/parts/protocol.ts";
import { OPTION_TYPES, type Options, options as validateOptions } from "../../../core/options.ts";
import { step } from "../../../core/step.ts";
import { systemClock } from "../../base/clock/clock.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import {
  BOOLEAN,
  CLOCK,
  FUNCTION,
  implementing,
  optionsOf,
  POSITIVE_INTEGER,
  RANDOM,
  required,
} from "../../base/options/types.ts";
import { systemRandom } from "../../base/random/random.ts";
import { tagShell } from "../../json/shell_tags.ts";
import { MACHINE } from "../../machine/machine_option.ts";
import { hasVersion } from "../../machine/versions/chain.ts";
import type { StartHostOptions } from "./api.ts";

/** Commands and replies pass through the log, where they have no type. */
type GivenOptions = StartHostOptions<unknown, unknown, unknown>;

/** Passes a warning to `onWarning`, and never throws. The text continues a sentence that begins with the node's name. */
export type Warn = (text: string) => void;

export interface Settings extends Required<Omit<GivenOptions, "machine" | "snapshotEvery">> {
  readonly machine?: GivenOptions["machine"];
  readonly snapshotEvery?: number;
  readonly raft: Options;
}

const DEFAULTS = {
  forward: false,
  strictReplay: true,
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

export const START_HOST_OPTIONS: OptionTable<StartHostOptions> = {
  id: required(POSITIVE_INTEGER),
  voters: required({
    name: "a non-empty array of distinct positive integers",
    is: (ids) => areDistinctIds(ids) && ids.length > 0,
  }),
  storage: required(implementing(
    "an object with read and write, such as memoryHostStorage() or the result of openFileStorage",
    "read",
    "write",
  )),
  send: required(FUNCTION),
  machine: {
    name: `${MACHINE.name}, and not a machine of defineMachine, which needs startNode`,
    is: (machine) => MACHINE.is(machine) && !hasVersion(Object(machine)),
  },
  strictReplay: BOOLEAN,
  forward: BOOLEAN,
  maxMessageBytes: {
    name: `a number of at least ${MIN_MESSAGE_BYTES}`,
    is: (bytes) => typeof bytes === "number" && bytes >= MIN_MESSAGE_BYTES,
  },
  onLeaderChange: FUNCTION,
  onStateChange: FUNCTION,
  onWarning: FUNCTION,
  tickMs: { name: "a positive number", is: (ms) => Number.isFinite(ms) && Number(ms) > 0 },
  snapshotEvery: {
    name: "a positive integer or Infinity",
    is: (count) => count === Infinity || POSITIVE_INTEGER.is(count),
  },
  raft: optionsOf(OPTION_TYPES),
  clock: CLOCK,
  random: RANDOM,
  step: FUNCTION,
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
  const settings = { ...DEFAULTS, ...decodeOrThrow(given, START_HOST_OPTIONS) };
  return { ...settings, voters: [...settings.voters], raft: raftOptions(settings.raft) };
}

export function areDistinctIds(ids: unknown): ids is readonly NodeId[] {
  return Array.isArray(ids) && ids.every(POSITIVE_INTEGER.is) && new Set(ids).size === ids.length;
}

function raftOptions(given: Partial<Options>): Options {
  for (const [name, fixed] of Object.entries(FIXED_RAFT)) {
    const value = Reflect.get(given, name) ?? fixed;
    if (value !== fixed) {
      throw new TypeError(`\`raft.${name}\` must be ${fixed} in startHost, got ${formatValue(value)}.`);
    }
  }
  const options = validateOptions({ ...DEFAULT_RAFT, ...given, ...FIXED_RAFT });
  if (E.isLeft(options)) throw new TypeError(`raft.${options.left.message.replaceAll("`", "")}`);
  return tagShell(options.right, "startHost");
}
