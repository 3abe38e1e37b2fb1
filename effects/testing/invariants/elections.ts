export * from "../../replay/invariants/elections.ts";
