// Reads a Linux container's memory limit. The runtimes' own query misses cgroup v1 and the limits of parent cgroups,
// such as a Kubernetes pod or a systemd slice.

/** Version 1 shows "no limit" as a number close to 2^63, and version 2 as "max". */
const MAX_LIMIT = Number.MAX_SAFE_INTEGER;

/** The lowest limit in bytes on this process's cgroup and its parents, or `Infinity`. `read` returns "" on failure. */
export function cgroupMemoryLimit(read: (path: string) => string): number {
  const limits = read("/proc/self/cgroup").split("\n").flatMap((line) => {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === "") return ancestors(path).map((group) => read(`/sys/fs/cgroup${group}/memory.max`));
    if (!controllers?.split(",").includes("memory")) return [];
    return ancestors(path).flatMap((group) => {
      const folder = `/sys/fs/cgroup/${controllers}${group}`;
      // The statistics include the limits of parents that the container cannot see.
      const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1] ?? "";
      return [read(`${folder}/memory.limit_in_bytes`), inherited];
    });
  });
  return Math.min(...limits.map(Number).filter((limit) => limit > 0 && limit <= MAX_LIMIT));
}

/** Includes the root, where a container without a cgroup namespace finds its own cgroup mounted. */
function ancestors(path: string): readonly string[] {
  const names = path.split("/").filter((name) => name !== "");
  return ["", ...names.map((_, i) => `/${names.slice(0, i + 1).join("/")}`)];
}
