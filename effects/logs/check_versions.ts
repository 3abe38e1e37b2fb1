// `checkMachine` for a machine of `defineMachine`. It checks each part of a history with the version that was in force, and
// each `migrate` on the state that the part before it has left.
import type { Bytes } from "../../core/entry.ts";
import { exactInitialOf, withOldInitial } from "../machine/initial.ts";
import { logCodec, orThrow } from "../machine/machine_codecs.ts";
import { type AnyMachine, chainOf, describeMissingVersion, type Link } from "../machine/versions/chain.ts";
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

/** `checkPart` returns null for a part without commands. */
export function checkVersions(
  machine: AnyMachine,
  { commands, hasOldInitial, snapshot, switches = [] }: NodeHistory,
  checkPart: (part: Part) => CheckResult | null,
): CheckResult {
  const chain = chainOf(machine);
  const versions = chain.map(({ version }) => version);
  // A new cluster of a program without version 0 has no state before its first switch.
  const hasState = snapshot !== null && (snapshot.data.length > 0 || versions.includes(snapshot.version ?? 0));
  const first = hasState
    ? snapshot.version ?? 0
    : commands[0]?.index < (switches[0]?.index ?? Infinity)
    ? 0
    : switches[0]?.from ?? versions[0];
  const missing = [first, ...switches.map(({ to }) => to)].find((version) => !versions.includes(version));
  if (missing !== undefined) throw new Error(describeMissingVersion(missing, versions));

  let start = hasState ? snapshot : null;
  let total: CheckResult = { state: undefined, commands: 0, restores: 0, snapshots: 0 };
  let before: Link | null = null;
  for (const link of chain.filter(({ version }) => version >= first)) {
    if (before !== null) {
      const last = commands.findLast(({ version = 0 }) => version < link.version) ?? start ?? { index: 0, time: 0 };
      const { index, time } = switches.find(({ to }) => to >= link.version) ?? last;
      start = { index, time, data: tryMigrate(before, link, total.state, time) };
    }
    const history = {
      snapshot: start,
      hasOldInitial,
      commands: commands.filter(({ version = 0 }) => version === link.version),
    };
    const result = checkPart({ link, history, isNewest: link === chain.at(-1) });
    total = {
      state: result === null ? stateAt(link, history) : result.state,
      commands: total.commands + (result?.commands ?? 0),
      restores: total.restores + (result?.restores ?? 0),
      snapshots: 0,
    };
    before = link;
  }
  return total;
}

/** Migrates two copies of the state as a leader does, and returns the encoded result. */
function tryMigrate(before: Link, link: Link, state: unknown, time: number): Bytes {
  const old = logCodec("stateCodec", before.machine.stateCodec).encode(state);
  const runs = TRIAL_SETTINGS.map((setting) => new TrialRun(setting));
  const [data] = runs.map((run) => {
    try {
      const migrated = callMigrate(link, stateOf(before, old), time, run.environment);
      const encoded = logCodec("stateCodec", link.machine.stateCodec).encode(migrated);
      run.ended(stateOf(link, encoded));
      return encoded;
    } catch (cause) {
      throw migrationFailure(link, cause);
    }
  });
  runs[0].requireSameAs(runs[1], link);
  return data;
}

/** The state with which a history begins. */
function stateAt(link: Link, { hasOldInitial, snapshot }: NodeHistory): unknown {
  if (snapshot !== null) return stateOf(link, snapshot.data);
  return exactInitialOf(hasOldInitial ? withOldInitial(link.machine) : link.machine);
}

function stateOf({ machine }: Link, data: Bytes): unknown {
  return orThrow("The state", logCodec("stateCodec", machine.stateCodec).decode(data));
}
