export * from "../../replay/invariants/logs.ts";
