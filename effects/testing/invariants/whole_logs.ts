export * from "../../replay/invariants/whole_logs.ts";
