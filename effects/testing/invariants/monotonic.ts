export * from "../../replay/invariants/monotonic.ts";
