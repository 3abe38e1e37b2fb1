// The workloads produce the same checksums as etcd-io/raft and raft-rs.
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { bundledWorkloads } from "../../tools/bench/bundled.ts";
import { measureAllocation } from "../../tools/bench/node_workload.ts";
import { measure, type Stopwatch } from "../../tools/bench/workloads.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const CHECKSUMS = {
  W1: 1171923336,
  W2: 1953205560,
  W3: 1171923336,
  W4: 1171923336,
  W5: 9447892488,
  W6: 4177509432,
  W7: 2166136288,
  W8: 915272125416,
};

const stopped: Stopwatch = { cpu: () => 0, wall: () => 0 };

for (const [name, checksum] of Object.entries(CHECKSUMS)) {
  landingTest(`${name} produces the same checksum as other Raft implementations`, () => {
    assertEquals(measure(name, 128, stopped, 128).checksum, checksum, `the checksum of ${name}`);
  });
}

landingTest("bundled workloads give the same results", async () => {
  const { measure } = right(await bundledWorkloads());
  assertEquals(measure("W5", 128, stopped, 128).checksum, CHECKSUMS.W5, "the checksum of W5");
});

releaseTest("W9 counts the bytes that a write allocates", async () => {
  const { bytesPerWrite } = await measureAllocation(20_000);
  assertGreater(bytesPerWrite, 1_000, "three nodes decode the command");
  assertLess(bytesPerWrite, 10_000, "the margin is for code that is not optimized yet");
});
