// Carries the warnings of raftfold's own storages to their host, without adding a field to `HostStorage`.
import type { HostStorage } from "./storage.ts";

/** The key is the storage's `read`, because a wrapper that spreads the storage has the same function. */
const LISTENERS = new WeakMap<HostStorage["read"], (message: string) => void>();

/**
 * Call before `read`. The messages have no prefix. Returns a function that removes the listener. Without that, the `read` of
 * a class would keep the host in memory for as long as the class exists.
 */
export function onStorageWarning({ read }: HostStorage, listener: (message: string) => void): () => void {
  LISTENERS.set(read, listener);
  return () => {
    if (LISTENERS.get(read) === listener) LISTENERS.delete(read);
  };
}

/** Reports to the host that uses the storage with this `read`, or else to the console. */
export function warnOfStorage(read: HostStorage["read"], message: string): void {
  const listener = LISTENERS.get(read);
  if (listener === undefined) console.warn(`raftfold: ${message}`);
  else listener(message);
}
