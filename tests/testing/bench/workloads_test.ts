// The workloads produce the same checksums as etcd-io/raft and raft-rs.
import { assertEquals } from "@std/assert";
import { bundledWorkloads } from "../../../effects/testing/bench/bundled.ts";
import { measure, type Stopwatch } from "../../../effects/testing/bench/workloads.ts";
import { right } from "../../either.ts";
import { longTest } from "../../long.ts";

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
  Deno.test(`${name} produces the same checksum as other Raft implementations`, () => {
    assertEquals(measure(name, 128, stopped, 128).checksum, checksum, `the checksum of ${name}`);
  });
}

longTest("bundled workloads give the same results", async () => {
  const { measure } = right(await bundledWorkloads());
  assertEquals(measure("W5", 128, stopped, 128).checksum, CHECKSUMS.W5, "the checksum of W5");
});
