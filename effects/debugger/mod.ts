// Where tests that `shrink` wrote before the debugger moved look for it.
export * from "../replay/mod.ts";
