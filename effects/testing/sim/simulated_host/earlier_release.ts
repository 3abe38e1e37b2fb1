// Simulates rolling upgrades of a state machine with versions (`defineMachine`). The application provides only its newest
// release, so these wrappers derive the others from it: an earlier release, and a build whose migration fails.
import { ABILITIES } from "../../../base/abilities.ts";
import { machineAbilities, managedOf } from "../../../machine/abilities.ts";
import type { MachineVersions, ManagedMachine } from "../../../machine/managed.ts";
import { missingVersion } from "../../../machine/versions/chain.ts";
import { overriding } from "../overriding.ts";

/** The machine as it was when `release` was its newest version. A machine without versions is returned as it is. */
export function asOfRelease<Machine extends object>(
  machine: Machine,
  release: number,
): Machine {
  const managed = managedOf(machine);
  if (managed === null || managed.versions === null) return machine;
  return managedBy(machine, withoutLaterVersions(machine, managed, managed.versions, release));
}

/** A build of the same release whose `migrate` throws. */
export function withFaultyMigrate<Machine extends object>(machine: Machine): Machine {
  const managed = managedOf(machine);
  const versions = managed?.versions ?? null;
  if (managed === null || versions === null) return machine;
  const fail = (): Promise<never> => Promise.reject(new Error("The simulator has injected a fault into migrate."));
  const faulty = overriding(versions, {
    rehearse: fail,
    trySwitch: fail,
    switchTo: (change, entry) => change.to === versions.all.at(-1) ? fail() : versions.switchTo(change, entry),
  });
  return managedBy(machine, overriding(managed, { versions: faulty }));
}

function managedBy<Machine extends object>(machine: Machine, managed: ManagedMachine): Machine {
  return overriding(machine, { [ABILITIES]: { ...machineAbilities(machine), managed } } as object);
}

/** Hides the versions after `release`. */
function withoutLaterVersions(
  machine: object,
  managed: ManagedMachine,
  versions: MachineVersions,
  release: number,
): ManagedMachine {
  const all = versions.all.filter((version) => version <= release);
  const requireKnown = (version: number): void => {
    if (version > release) throw missingVersion(version, all);
  };
  return overriding(managed, {
    adopt: () => managed.adopt(machine),
    begin(origin) {
      requireKnown(origin.machineVersion ?? 0);
      managed.begin(origin);
    },
    versions: overriding(versions, {
      all,
      async switchTo(change, entry) {
        requireKnown(change.to);
        await versions.switchTo(change, entry);
      },
    }),
  });
}
