export * from "../../replay/invariants/committed.ts";
