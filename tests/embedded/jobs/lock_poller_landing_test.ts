// The polling of Node and Bun on Linux.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { openLock, openLockProbe } from "../../../effects/base/platform/lock_file.ts";
import { LockPoller } from "../../../effects/embedded/jobs/lock_poller.ts";
import { SimulatedClock } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";

// Deno reads `/proc` only with all permissions.
const test = O.isSome(O.tryCatch(() => Deno.readLinkSync("/proc/self/cwd"))) ? Deno.test : Deno.test.ignore;

/** Holds a lock, and records when a second poller would attempt it. */
function setUp({ isVisible }: { isVisible: boolean }) {
  const [clock, closing, path] = [new SimulatedClock(), new AbortController(), `${tempDirectory()}/holder`];
  const [holder, standby] = [1, 2].map(() => new LockPoller(path, true));
  const lock = new DisposableStack();
  lock.defer(O.toUndefined(openLock(path, 0o600))!.release);
  holder.announce();
  if (!isVisible) Deno.writeTextFileSync(path, "");
  const due: number[] = [];
  void (async () => {
    while (!closing.signal.aborted) {
      await standby.untilAttemptDue(clock, closing.signal);
      due.push(clock.now());
    }
  })();
  return { clock, closing, due, lock, path };
}

for (const event of ["kept", "deleted", "probed by another thread"]) {
  test(`a lock whose file is ${event} is attempted only once it is released, and retried quickly`, async () => {
    const { clock, due, lock, path } = setUp({ isVisible: true });
    using _ = lock;
    const probe = event.startsWith("probed") ? openLockProbe(path) : undefined;
    if (event === "deleted") Deno.removeSync(path);
    await clock.advance(10_000);
    lock.dispose();
    await clock.advance(300);
    probe?.close();
    assertEquals(due, [10_200, 10_220, 10_260]);
  });
}

test("the lock of an invisible holder is attempted every two seconds", async () => {
  const { clock, due, lock } = setUp({ isVisible: false });
  using _ = lock;
  await clock.advance(7_000);
  assertEquals(due.filter((ms) => ms >= 2_000), [2_540, 4_540, 6_540]);
});

test("an abort ends the wait for a visible holder at once", async () => {
  const { clock, closing, due, lock } = setUp({ isVisible: true });
  using _ = lock;
  await clock.advance(1_010);
  closing.abort();
  await clock.advance(1_000);
  assertEquals(due, [1_010]);
});
