// The types that 0.13.0 added, as programs write and infer them. This file is only type-checked.
import { openFileStorage } from "../../../../effects/host/file/mod.ts";
import type * as host from "../../../../effects/host/mod.ts";
import { checkStorage, startHost } from "../../../../effects/host/mod.ts";
import { checkMachine } from "../../../../effects/replay/message_log/mod.ts";

declare const machine: host.HostMachine<number, number, string>;
type Counter = host.RunningHost<number, number, string>;

export interface OwnOptions extends host.HostOptions<number, number, string>, host.ForwardOptions {}

export const allForwardOptions: Required<host.ForwardOptions> = { forward: true };
export const startOwn = (options: OwnOptions): Promise<Counter> => startHost(options);
export const elect = (options: host.HostOptions & host.ForwardOptions): Promise<host.RunningHost> => startHost(options);

export async function startInFile(path: string): Promise<Counter> {
  const options: Required<Parameters<typeof openFileStorage>[1]> = { isNew: true };
  const storage: Required<host.HostStorage> = await openFileStorage(path, options);
  return await startHost({ id: 1, voters: [1], storage, send() {}, machine, forward: true });
}

export const checkFiles = (): Promise<void> => checkStorage(openFileStorage, { large: true, seed: 2 });

export function check(log: string | Uint8Array | readonly string[]): readonly number[] {
  const { commands, restores, snapshots, state } = checkMachine(machine, { log, view: (sum) => sum.toFixed() });
  return [commands, restores, snapshots, state, checkMachine(machine, { commands: new Set([1]) }).state];
}
