/** The file `holder.note` still keeps workers of a8840fe6 and of this release from running one job twice. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import process from "node:process";
import { systemClock, wait } from "../../effects/runtime/clock/clock.ts";
import { silentLogger, SimulatedClock, startJob } from "../../mod.ts";
import { longTest } from "../support/long.ts";
import { whileAdvancing } from "../support/time.ts";
import { waitFor } from "../support/wait.ts";
import { withStored } from "./archive.ts";

/** Each note names a holder in another container. */
interface StoredNotes {
  readonly jobs: readonly {
    readonly options: { readonly local: string };
    readonly path: string;
    /** Whether the holder took a lock that this process can test. */
    readonly isShared: boolean;
    readonly fence: number;
  }[];
}

/** Longer than a note lasts without a renewal. */
const RENEWAL_SECONDS = 40;

// Only holders on Linux write a note. Deno reads `/proc` only with all permissions, which `.ci/run` grants this file.
if (O.isSome(O.tryCatch(() => Deno.readLinkSync("/proc/self/ns/pid")))) {
  longTest(
    "a worker waits for a holder of a8840fe6 that shares no lock with it, and for no other",
    () =>
      withStored<StoredNotes>("a8840fe6/notes.tar.br", async (folder, { jobs }) => {
        for (const { fence, isShared, options, path } of jobs) {
          const [clock, note] = [new SimulatedClock(), `${folder}/${path}`];
          await clock.advance(Date.UTC(2027, 0) - clock.date()); // after the data
          const fences: number[] = [];
          const settings = { ...options, clock, dataDir: `${folder}/.raftfold`, logger: silentLogger };
          const job = startJob(settings, (_, fence) => fences.push(fence));
          let renewals = 0;
          const renew = (): void => Deno.utimeSync(note, ++renewals, renewals);
          try {
            for (let i = 0; !isShared && i < RENEWAL_SECONDS; i++) {
              renew();
              await clock.advance(1_000);
              await wait(1, systemClock);
            }
            assertEquals(fences, []);
            if (!isShared) Deno.removeSync(note);
            const isTakenOver = (): boolean => JSON.parse(Deno.readTextFileSync(note)).pid === process.pid;
            await whileAdvancing(clock, () =>
              waitFor("the run", () => {
                if (isShared && !isTakenOver()) renew();
                return fences.length > 0;
              }));
            assertGreater(fences[0], fence);

            // A worker of a8840fe6 relies on the new note in turn.
            const { kinds, pid, pidNamespace } = JSON.parse(Deno.readTextFileSync(note));
            assertEquals([pid, pidNamespace], [process.pid, Deno.readLinkSync("/proc/self/ns/pid")]);
            assert(kinds.includes("native"), `${kinds}`);
            Deno.utimeSync(note, 0, 0);
            await whileAdvancing(clock, () => waitFor("a renewal", () => Number(Deno.statSync(note).mtime) > 0));
          } finally {
            await whileAdvancing(clock, () => job.close());
          }
        }
      }),
  );
}
