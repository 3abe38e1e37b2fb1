import { assertEquals } from "@std/assert";
import { cgroupMemoryLimit } from "../../../effects/base/platform/cgroup.ts";

const UNLIMITED_V1 = "9223372036854771712\n";

const CASES: Record<string, readonly [cgroup: string, files: Record<string, string>, limit: number]> = {
  "version 2 in a cgroup namespace": ["0::/\n", { "memory.max": "500\n" }, 500],
  "version 2 with a lower limit on a parent": ["0::/pods/a:b/c\n", {
    "pods/memory.max": "max\n",
    "pods/a:b/memory.max": "300\n",
    "pods/a:b/c/memory.max": "400\n",
  }, 300],
  "version 1 in Docker": [
    "5:cpu:/docker/a\n4:memory:/docker/a\n0::/\n",
    { "memory/memory.limit_in_bytes": "600\n" },
    600,
  ],
  "version 1 on the host": ["4:memory:/a/b\n", {
    "memory/memory.limit_in_bytes": UNLIMITED_V1,
    "memory/a/memory.limit_in_bytes": "700\n",
  }, 700],
  "version 1 with a hidden parent": ["4:memory:/pod/a\n", {
    "memory/memory.limit_in_bytes": UNLIMITED_V1,
    "memory/memory.stat": "cache 1\nhierarchical_memory_limit 800\n",
  }, 800],
  "no limit": ["4:memory:/\n0::/\n", { "memory/memory.limit_in_bytes": UNLIMITED_V1, "memory.max": "max\n" }, Infinity],
  "no cgroups": ["", {}, Infinity],
};

for (const [name, [cgroup, files, limit]] of Object.entries(CASES)) {
  Deno.test(`the memory limit is found with ${name}`, () => {
    const read = (path: string) =>
      path === "/proc/self/cgroup" ? cgroup : files[path.replace("/sys/fs/cgroup/", "")] ?? "";
    assertEquals(cgroupMemoryLimit(read), limit);
  });
}
