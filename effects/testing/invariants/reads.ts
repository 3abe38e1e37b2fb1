export * from "../../replay/invariants/reads.ts";
