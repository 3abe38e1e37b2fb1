/**
 * Cluster versions. A cluster uses a feature only after every member supports it, and from then on refuses nodes that
 * do not. This is what makes rolling upgrades safe.
 *
 * @module
 */

/** The original log format. */
export const BASE_VERSION = 1;

/** Adds leader timestamps to the log, and the commands that depend on them. */
export const LOG_TIME_VERSION = 2;

/** Adds the cluster record, and the entries and peer requests that were introduced with it. */
export const RECORD_VERSION = 3;

/** The highest cluster version that this build supports. */
export const SUPPORTED_VERSION = RECORD_VERSION;
