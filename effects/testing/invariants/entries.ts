export * from "../../replay/invariants/entries.ts";
