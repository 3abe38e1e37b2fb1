// Reads a Linux container's memory limit. The runtimes' own query misses cgroup v1 and the limits of parent cgroups,
// such as a Kubernetes pod or a systemd slice.

/** Version 1 shows "no limit" as a number close to 2^63, and version 2 as "max". */
const MAX_LIMIT = Number.MAX_SAFE_INTEGER;

/** The lowest limit in bytes on this process's cgroup and its parents, or `Infinity`. `read` returns "" on failure. */
export function cgroupMemoryLimit(read: (path: string) => string): number {
  // Each line is `ID:CONTROLLERS:PATH`. Version 2 has a single line, without controllers.
  const limits = read("/proc/self/cgroup").split("\n").flatMap((line) => {
    const match = /^\d+:([^:]*):(\/.*)$/.exec(line);
    if (match === null) return [];
    const [, controllers, path] = match;
    if (controllers === "") return ancestors(path).map((group) => read(`/sys/fs/cgroup${group}/memory.max`));
    if (!controllers.split(",").includes("memory")) return [];
    return ancestors(path).flatMap((group) => limitsOfVersion1(`/sys/fs/cgroup/${controllers}${group}`, read));
  });
  return Math.min(...limits.map(Number).filter((limit) => limit > 0 && limit <= MAX_LIMIT));
}

function limitsOfVersion1(directory: string, read: (path: string) => string): readonly string[] {
  // The statistics include the limits of parents that the container cannot see.
  const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directory}/memory.stat`))?.[1] ?? "";
  return [read(`${directory}/memory.limit_in_bytes`), inherited];
}

/** Includes the root, where a container without a cgroup namespace finds its own cgroup mounted. */
function ancestors(path: string): readonly string[] {
  const names = path.split("/").filter((name) => name !== "");
  return ["", ...names.map((_, i) => `/${names.slice(0, i + 1).join("/")}`)];
}
