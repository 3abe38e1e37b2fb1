/**
 * Hidden commands that the testing commands run in child processes. As part of the CLI, they also exist in bundles and compiled
 * executables, where a separate script would be missing.
 *
 * @module
 */
import type { Command } from "commander";
import type { Output } from "../terminal/output.ts";

/** Adds `bench-tuned`, for `bench --bundled`, `serve-library`, for `bench-cluster`, and `serve-with-faults`, for `incidents`. */
export function addChildCommands(program: Command, output: Output): void {
  program.command("bench-tuned <workload> <operations>", { hidden: true })
    .action(async (workload: string, operations: string) => {
      await (await import("./bench.ts")).benchTuned(workload, Number(operations), output);
    });
  program.command("serve-library [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await (await import("../../testing/bench/library_target.ts")).serveLibraryNode(options);
    });
  program.command("serve-with-faults [options...]", { hidden: true }).allowUnknownOption()
    .action(async (options: readonly string[]) => {
      await import("../../testing/incidents/faulty_machine.ts");
      await program.parseAsync(["serve", ...options], { from: "user" });
    });
}
