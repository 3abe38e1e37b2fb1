// Preloaded into a process, this makes every volume report 100 MiB free of 256 GiB.
import type { StatsFs } from "node:fs";

// An import of `node:fs` would fix its named exports before they are replaced.
const fs = process.getBuiltinModule("node:fs");
const { statfsSync } = fs;
Object.assign(fs, {
  statfsSync(path: string): StatsFs {
    const real = statfsSync(path);
    const free = 100 * 2 ** 20 / real.bsize;
    return Object.assign(real, { blocks: 2 ** 38 / real.bsize, bfree: free, bavail: free });
  },
});
