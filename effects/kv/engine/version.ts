// The Redis version that RaftKV reports.

/** Commands and error messages follow this version. Some clients check it. */
export const REDIS_VERSION = "7.0.15";
