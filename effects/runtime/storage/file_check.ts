// Lets a node find out what other programs have done to the files of its open storage.

/** The key of the method. A symbol cannot collide with a field of a user's storage. */
export const CHECK_FILES: unique symbol = Symbol("raftfold.checkFiles");

export interface WithFileCheck {
  /**
   * Returns the names of the deleted files that the next start would need. Throws a `StorageFailure` if another process has
   * written to the log.
   */
  [CHECK_FILES]?(): readonly string[];
}
