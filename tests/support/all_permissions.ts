// `deno task test` does not grant all permissions, so .ci/run lists the files that need them as `UNRESTRICTED`.
import * as O from "fp-ts/lib/Option.js";

/** Deno allows both `/proc` and SQLite's `VACUUM INTO` only with all permissions. */
export const hasAllPermissions: boolean = O.isSome(O.tryCatch(() => Deno.readLinkSync("/proc/self/cwd")));
