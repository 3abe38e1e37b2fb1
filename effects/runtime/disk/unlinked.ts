// Lets a file of the real file system, and a storage on it, report that it was deleted while it is open.

/** The key of the method. A symbol cannot collide with a field of a user's disk or storage. */
export const IS_UNLINKED: unique symbol = Symbol("raftfold.isUnlinked");

interface WithUnlinked {
  [IS_UNLINKED]?(): boolean;
}

/** Whether the next start is known not to find this file, or this storage's log. */
export function isUnlinked(opened: object & WithUnlinked): boolean {
  return opened[IS_UNLINKED]?.() ?? false;
}
