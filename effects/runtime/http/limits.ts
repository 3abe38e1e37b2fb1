// Limits of the HTTP front end.
//
// The runtime's server has its own limits on headers, which docs/reference/http.md states.

/** HTTP request limits. Sizes are in bytes. */
export interface RequestLimits {
  /** The maximum length of a URL's path and query (status 414 if exceeded). Default: 60 KiB. */
  readonly maxUrlLength: number;
  /** The maximum size of a request body (status 413). Default: 8 MiB. */
  readonly maxBodySize: number;
  /** The maximum total size of the request bodies in memory (status 429). Default: 64 MiB. */
  readonly maxBufferedSize: number;
  /** The maximum total size of unread responses larger than 64 KiB (status 429). Default: 256 MiB. */
  readonly maxUnreadSize: number;
  /** The maximum number of requests waiting for the node (status 429). Default: 4,096. */
  readonly maxRequests: number;
  /** The time allowed for receiving a request body, in milliseconds (status 408). Default: 30,000. */
  readonly bodyTimeoutMs: number;
  /** The largest `timeoutMs` that a client may request. Default: 60,000. */
  readonly maxTimeoutMs: number;
  /** The maximum number of open watches (status 429). Default: 1,000. */
  readonly maxWatchers: number;
}

export const REQUEST_LIMITS: RequestLimits = {
  maxUrlLength: 61_440,
  maxBodySize: 8_388_608,
  maxBufferedSize: 67_108_864,
  maxUnreadSize: 268_435_456,
  maxRequests: 4_096,
  bodyTimeoutMs: 30_000,
  maxTimeoutMs: 60_000,
  maxWatchers: 1_000,
};
