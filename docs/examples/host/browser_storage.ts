// Stores a node's writes in IndexedDB, one record each. A transaction makes a write atomic.
/// <reference lib="dom" />
import type { HostStorage } from "@raftfold/raftfold/host";

const WRITES = "writes";

/**
 * Opens the database, or creates it for a new node. A missing database does not count as an empty one, because a node
 * that has lost its votes must not come back under its old id.
 */
export async function openDatabase(name: string, { isNew }: { readonly isNew: boolean }): Promise<HostStorage> {
  if (navigator.locks === undefined) {
    throw new Error("This page has no Web Locks. Serve it over HTTPS or from localhost.");
  }
  const unlock = await lock(name);
  try {
    return storageIn(await connect(name, isNew), unlock);
  } catch (error) {
    unlock(); // otherwise the next attempt would wait for this one forever
    throw error;
  }
}

async function connect(name: string, isNew: boolean): Promise<IDBDatabase> {
  let isCreated = false;
  const opening = indexedDB.open(name);
  opening.onupgradeneeded = () => {
    if (!isNew) return opening.transaction?.abort();
    opening.result.createObjectStore(WRITES, { autoIncrement: true });
    isCreated = true;
  };
  const database = await resultOf(opening).catch((cause) => {
    throw new Error(`Cannot open the database ${name}. If it is lost, give this node a new id.`, { cause });
  });
  if (isNew && !isCreated) {
    database.close();
    throw new Error(`The database ${name} exists, so this node is not new. Pass isNew only at its first start.`);
  }
  return database;
}

function storageIn(database: IDBDatabase, unlock: () => void): HostStorage {
  return {
    read: () => resultOf(database.transaction(WRITES).objectStore(WRITES).getAll()),
    write(write) {
      // With the default durability, a transaction completes before its data is on the disk.
      const transaction = database.transaction(WRITES, "readwrite", { durability: "strict" });
      if (write.snapshot !== null) transaction.objectStore(WRITES).clear();
      transaction.objectStore(WRITES).add(write);
      return new Promise<void>((resolve, reject) => {
        transaction.oncomplete = () => resolve();
        transaction.onabort = () => reject(transaction.error);
      });
    },
    close() {
      database.close();
      unlock();
    },
  };
}

/**
 * Waits until no other tab runs this node. Two tabs with one id could vote twice in a term. Resolves with a function that
 * releases the lock, which the browser also does when the page closes or the user clears the site's data.
 */
function lock(name: string): Promise<() => void> {
  return new Promise((resolve, reject) => {
    navigator.locks.request(name, () => new Promise<void>((unlock) => resolve(unlock))).catch(reject);
  });
}

function resultOf<A>(request: IDBRequest<A>): Promise<A> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}
