// Runs `checkMachine` on a state machine that has several versions (`defineMachine`).
//
// The versions form a chain, with one `Link` for each. A history records the "switches" at which the cluster moved from
// one version to the next. This file splits the history at those switches, has each part checked with the version that
// was in force, and tests each `migrate` on the state that the previous part has left.
import type { Bytes } from "../../core/entry.ts";
import { exactInitialOf, withOldInitial } from "../machine/initial.ts";
import { logCodec, orThrow } from "../machine/machine_codecs.ts";
import { type AnyMachine, chainOf, type Link, missingVersion } from "../machine/versions/chain.ts";
import { callMigrate, migrationFailure, TRIAL_SETTINGS, TrialRun } from "../machine/versions/migration.ts";
import type { NodeHistory } from "../history/mod.ts";

export interface CheckResult {
  readonly state: unknown;
  readonly commands: number;
  readonly restores: number;
  readonly snapshots: number;
}

/** One version's part of a history. The test's own commands follow the part of the newest version. */
export interface Part {
  readonly link: Link;
  readonly history: NodeHistory;
  readonly isNewest: boolean;
}

/** Checks every version from the one with which the history begins. `checkPart` returns null for an empty part. */
export function checkVersions(
  machine: AnyMachine,
  wholeHistory: NodeHistory,
  checkPart: (part: Part) => CheckResult | null,
): CheckResult {
  const { commands, hasOldInitial, switches = [] } = wholeHistory;
  const chain = chainOf(machine);
  const versions = chain.map(({ version }) => version);

  let start = startingSnapshot(wholeHistory, versions);
  const first = start === null ? firstVersionWithoutSnapshot(wholeHistory, versions) : start.version ?? 0;
  const missing = [first, ...switches.map(({ to }) => to)].find((version) => !versions.includes(version));
  if (missing !== undefined) throw missingVersion(missing, versions);

  let total: CheckResult = { state: undefined, commands: 0, restores: 0, snapshots: 0 };
  let previous: Link | null = null;
  for (const link of chain.filter(({ version }) => version >= first)) {
    if (previous !== null) {
      // The history may end before this version was reached. The migration is then tried after the last command.
      const last = commands.findLast(({ version = 0 }) => version < link.version) ?? start ?? { index: 0, time: 0 };
      const { index, time } = switches.find(({ to }) => to >= link.version) ?? last;
      start = { index, time, data: tryMigrate(previous, link, total.state, time) };
    }
    const history = {
      snapshot: start,
      hasOldInitial,
      commands: commands.filter(({ version = 0 }) => version === link.version),
    };
    const result = checkPart({ link, history, isNewest: link === chain.at(-1) });
    total = {
      state: result === null ? startingState(link, history) : result.state,
      commands: total.commands + (result?.commands ?? 0),
      restores: total.restores + (result?.restores ?? 0),
      snapshots: 0,
    };
    previous = link;
  }
  return total;
}

/** A new cluster of a program without version 0 has an empty snapshot until its first switch. That holds no state. */
function startingSnapshot({ snapshot }: NodeHistory, versions: readonly number[]): NodeHistory["snapshot"] {
  if (snapshot === null) return null;
  return snapshot.data.length > 0 || versions.includes(snapshot.version ?? 0) ? snapshot : null;
}

function firstVersionWithoutSnapshot({ commands, switches = [] }: NodeHistory, versions: readonly number[]): number {
  const firstSwitch = switches.at(0);
  const hasCommandBeforeSwitch = commands.length > 0 && commands[0].index < (firstSwitch?.index ?? Infinity);
  return hasCommandBeforeSwitch ? 0 : firstSwitch?.from ?? versions[0];
}

/** Migrates two copies of the state as a leader does, and returns the encoded result. */
function tryMigrate(previous: Link, link: Link, state: unknown, time: number): Bytes {
  const old = logCodec("stateCodec", previous.machine.stateCodec).encode(state);
  const runs = TRIAL_SETTINGS.map((setting) => new TrialRun(setting));
  const [data] = runs.map((run) => {
    try {
      const migrated = callMigrate(link, decodeState(previous, old), time, run.environment);
      const encoded = logCodec("stateCodec", link.machine.stateCodec).encode(migrated);
      run.ended(decodeState(link, encoded));
      return encoded;
    } catch (cause) {
      throw migrationFailure(link, cause);
    }
  });
  runs[0].requireSameAs(runs[1], link);
  return data;
}

/** The state with which a history begins. */
function startingState(link: Link, { hasOldInitial, snapshot }: NodeHistory): unknown {
  if (snapshot !== null) return decodeState(link, snapshot.data);
  return exactInitialOf(hasOldInitial ? withOldInitial(link.machine) : link.machine);
}

function decodeState({ machine }: Link, data: Bytes): unknown {
  return orThrow("The state", logCodec("stateCodec", machine.stateCodec).decode(data));
}
