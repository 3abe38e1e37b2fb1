// Where files of the real file system are, without adding a field to the types that users implement.

/** The absolute path of an open `DiskFile`, or of the `snapshot` of a backup that was opened from one. */
export const SYSTEM_PATHS: WeakMap<object, string> = new WeakMap();
