/** Clients cannot exhaust a node's file descriptors. */
import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import { fileURLToPath } from "node:url";
import { ClientLimit } from "../../../effects/kv/serve/client_limit.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { holdSpareFiles, withSpareFiles } from "../../../effects/base/platform/spare_files.ts";
import type { Logger } from "../../../effects/base/logging/logger.ts";
import { freeAddresses } from "../../support/ports.ts";
import { RELEASE, tieredTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { tempDirectory } from "../../support/directory.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("read", "write");

/** A limiter for a process with the given descriptor limit. */
function limitOf(max: number) {
  const clock = new SimulatedClock();
  const files = { max, open: 20 };
  const said: string[] = [];
  const logger: Logger = { log: (_level, message) => void said.push(message.split(":")[0]) };
  const closeIdle = (): void => void (files.open = 20);
  const limit = new ClientLimit({ max, count: () => files.open }, { clock, logger, closeIdle });
  return { clock, files, limit, said };
}

test("clients are refused before descriptors run out, with one warning", async () => {
  const { clock, files, limit, said } = limitOf(1_000);
  assertEquals([limit.max, limitOf(100).limit.max], [800, 50]);
  const served: number[] = [];
  for (const open of [799, 800, 850, 799]) {
    files.open = open;
    await clock.advance(100);
    if (limit.hasRoom()) served.push(open);
  }
  assertEquals([served, said], [[799, 799], ["Refusing new clients"]]);
  limit.close();
});

test("idle HTTP connections are closed beyond the client limit", async () => {
  const { clock, files, limit, said } = limitOf(1_000);
  for (let i = 0; i < 10; i++) {
    files.open = 950;
    await clock.advance(300);
    assertEquals(files.open, 20);
  }
  assertEquals(said, ["Closing idle HTTP connections"]);
  limit.close();
});

tieredTest(
  "watches are refused before they make the HTTP port unusable",
  { ...RELEASE, ignore: Deno.build.os === "windows" },
  async () => {
    const data = tempDirectory();
    const [peer, http] = freeAddresses(2);
    const cli = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));
    const node = spawnProcess(
      "sh",
      ["-c", 'ulimit -n 256; exec "$@"', "sh", Deno.execPath(), "run", "-A", cli, "serve", "--id", "1"]
        .concat(["--cluster", `1=${peer}`, "--http", http, "--data", data]),
      { stdout: "null", stderr: "null" },
    );
    const statusOf = (path: string): Promise<number> =>
      fetch(`http://${http}${path}`).then((reply) => reply.text().then(() => reply.status), () => 0);
    const watches: Response[] = [];
    try {
      await waitFor("readiness", async () => await statusOf("/ready") === 200);
      do watches.push(await fetch(`http://${http}/watch`)); while (watches.at(-1)?.ok && watches.length < 256);
      assertEquals(watches.at(-1)?.status, 429);
      assertGreater(watches.length, 64);
      for (let i = 0; i < 20; i++) assertEquals(await statusOf("/health"), 200);
    } finally {
      await Promise.allSettled(watches.map(({ body }) => body?.cancel()));
      await node[Symbol.asyncDispose]();
    }
  },
);

test("storage uses the spare descriptors and fails when none are left", () => {
  if (Deno.build.os === "windows") return; // it needs no reserve
  const full = Object.assign(new Error("Too many open files"), { code: "EMFILE" });
  let failures = 2;
  const open = (): string => {
    if (failures-- > 0) throw full;
    return "open";
  };
  const release = holdSpareFiles(fileURLToPath(new URL(".", import.meta.url)));
  try {
    // The reserve fills up again after each use.
    for (let i = 0; i < 20; i++, failures = 2) assertEquals(withSpareFiles(open), "open");
    failures = 17;
    assertThrows(() => withSpareFiles(open), Error, "Too many open files");
  } finally {
    release();
  }
});
