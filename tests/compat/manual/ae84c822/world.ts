// The worlds of 0.6.0's programs, for the programs of 0.11.0.
import { Machine } from "../247f0fe0/machine.ts";
import { World } from "../215da8bc/world.ts";

export * from "../215da8bc/world.ts";

/** Registers a program that runs in simulated time. */
export function program(name: string, run: (world: World) => Promise<void>): void {
  Deno.test(`0.11.0: ${name}`, async () => {
    await using world = new World();
    await run(world);
  });
}

/** Registers a program that needs real sockets or files. */
export function machineProgram(name: string, run: (machine: Machine) => Promise<void>): void {
  Deno.test(`0.11.0: ${name}`, async () => {
    await using machine = new Machine();
    await run(machine);
  });
}
