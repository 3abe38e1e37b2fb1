/** A signal to a process group arrives twice within this time if a parent such as `deno task` or `npm` forwards it. */
export const DUPLICATE_SIGNAL_MS = 500;
