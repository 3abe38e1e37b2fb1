export * from "../../replay/invariants/step_checks.ts";
