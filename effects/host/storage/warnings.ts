// Carries the warnings of raftfold's own storages to their host, without adding a field to `HostStorage`.
import type { HostStorage } from "./storage.ts";

/** The key is the storage's `read`, because a wrapper that spreads the storage has the same function. */
const LISTENERS = new WeakMap<HostStorage["read"], (message: string) => void>();

/** Call before `read`. The messages have no prefix. */
export function onStorageWarning(storage: HostStorage, listener: (message: string) => void): void {
  LISTENERS.set(storage.read, listener);
}

/** Reports to the host that uses the storage with this `read`, or else to the console. */
export function warnOfStorage(read: HostStorage["read"], message: string): void {
  const listener = LISTENERS.get(read);
  if (listener === undefined) console.warn(`raftfold: ${message}`);
  else listener(message);
}
