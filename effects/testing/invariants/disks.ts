export * from "../../replay/invariants/disks.ts";
