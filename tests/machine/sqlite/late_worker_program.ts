// The process of a report that finishes loading only after its parent has left.
import process from "node:process";

await new Promise((resolve) => process.on("disconnect", resolve));
await import("../../../effects/machine/sqlite/file/machine_worker.ts");
