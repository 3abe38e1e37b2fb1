// Loopback addresses for servers that cannot listen on port 0.
import type { Address } from "../../effects/runtime/storage/storage.ts";
import { reserveAddresses } from "../tools/processes/ports.ts";
import { afterTest } from "./guard.ts";

/** Returns `count` free loopback addresses, which no other test gets until the current test ends. */
export function freeAddresses(count: number): readonly Address[] {
  const { addresses, release } = reserveAddresses(count);
  afterTest(release);
  return addresses;
}

/** Finds a `--port` for which all nine ports of `raftfold start` are free. */
export function freePortsForStart(): number {
  for (;;) {
    const base = Number(freeAddresses(1)[0].split(":")[1]);
    if (base > 65_000) continue;
    const ports = [0, 1, 2].flatMap((i) => [base + i, base + 100 + i, base + 200 + i]);
    const listeners: Deno.Listener[] = [];
    try {
      for (const port of ports) listeners.push(Deno.listen({ hostname: "127.0.0.1", port }));
      return base;
    } catch {
      // A port is in use, so try another base.
    } finally {
      for (const listener of listeners) listener.close();
    }
  }
}
