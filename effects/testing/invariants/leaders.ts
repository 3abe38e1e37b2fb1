export * from "../../replay/invariants/leaders.ts";
