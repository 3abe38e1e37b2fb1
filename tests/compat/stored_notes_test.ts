/** The note and the socket of a holder still keep workers of earlier releases and of this one from running one job twice. */
import { assert, assertEquals, assertGreater, assertLess, assertMatch } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { closeSync, openSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { systemClock, wait } from "../../effects/base/clock/clock.ts";
import { silentLogger, SimulatedClock, startJob } from "../../mod.ts";
import { landingTest } from "../support/tiers.ts";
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
    /** From 5cd4e0f3, the socket that the note names. */
    readonly socket?: string;
  }[];
}

/** Longer than a note lasts without a renewal. */
const RENEWAL_SECONDS = 40;

// Only holders on Linux write a note. Deno reads `/proc` only with all permissions, which `.ci/run` grants this file.
if (O.isSome(O.tryCatch(() => Deno.readLinkSync("/proc/self/ns/pid")))) {
  landingTest(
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

  landingTest(
    "a worker waits while the socket of a holder of 5cd4e0f3 listens, and takes over soon after it refuses",
    () =>
      withStored<StoredNotes>("5cd4e0f3/sockets.tar.br", async (folder, { jobs }) => {
        for (const { fence, options, path, socket } of jobs) {
          const [clock, note] = [new SimulatedClock(), `${folder}/${path}`];
          await clock.advance(Date.UTC(2027, 0) - clock.date()); // after the data
          // A descriptor gives the directory a path that is short enough for a socket.
          const directory = openSync(dirname(note), "r");
          const inDirectory = (name = ""): string => `/proc/self/fd/${directory}/${name}`;
          // The holder is blocked, so it does not renew its note.
          const listener = Deno.listen({ path: inDirectory("bound"), transport: "unix" });
          Deno.renameSync(inDirectory("bound"), inDirectory(socket));
          const fences: number[] = [];
          const settings = { ...options, clock, dataDir: `${folder}/.raftfold`, logger: silentLogger };
          const job = startJob(settings, (_, fence) => fences.push(fence));
          try {
            const connection = await listener.accept();
            for (let i = 0; i < RENEWAL_SECONDS; i++) {
              await clock.advance(1_000);
              await wait(1, systemClock);
            }
            const fencesBesideHolder = [...fences];
            listener.close();
            connection.close();
            assertEquals(fencesBesideHolder, []);
            const diedAt = clock.now();
            while (JSON.parse(Deno.readTextFileSync(note)).pid !== process.pid) {
              assertLess(clock.now() - diedAt, 20_000, "The worker waits for the note to expire.");
              await clock.advance(20);
              await wait(1, systemClock);
            }
            await whileAdvancing(clock, () => waitFor("the run", () => fences.length > 0));
            assertGreater(fences[0], fence);

            // A worker of 5cd4e0f3 relies on the new socket in turn.
            const { name, origin } = JSON.parse(Deno.readTextFileSync(note)).socket;
            assertMatch(name, /^holder\.[0-9a-f]{12}\.sock$/);
            assertEquals(typeof origin, "string");
            (await Deno.connect({ path: inDirectory(name), transport: "unix" })).close();
          } finally {
            await whileAdvancing(clock, () => job.close());
            closeSync(directory);
          }
        }
      }),
  );

  landingTest(
    "a worker succeeds a holder of ae84c822 whose clock was ahead, and stops only for a later claim",
    () =>
      withStored<StoredNotes["jobs"][number]>("ae84c822/claims.tar.br", async (folder, { fence, options, path }) => {
        const [clock, note] = [new SimulatedClock(), `${folder}/${path}`];
        await clock.advance(Date.UTC(2027, 1) - clock.date()); // after the data
        const [lock, stored] = [`${dirname(note)}/holder`, JSON.parse(Deno.readTextFileSync(note))];
        using former = Deno.openSync(note);
        const claim = (claimedAt: number): void => {
          Deno.writeTextFileSync(`${folder}/next`, JSON.stringify({ ...stored, claimedAt }));
          Deno.renameSync(`${folder}/next`, note);
          Deno.writeTextFileSync(lock, `${stored.pid}\n`);
        };
        const runs: { signal: AbortSignal; fence: number }[] = [];
        const job = startJob(
          { ...options, clock, dataDir: `${folder}/.raftfold`, logger: silentLogger },
          (signal, fence) => {
            runs.push({ signal, fence });
            return new Promise((resolve) => signal.addEventListener("abort", resolve));
          },
        );
        try {
          await whileAdvancing(clock, () => waitFor("the run", () => runs.length > 0));
          assertGreater(runs[0].fence, fence);

          // A holder of ae84c822 recognizes its successor by these facts.
          const { claimedAt, id, pid } = JSON.parse(Deno.readTextFileSync(note));
          assert(Deno.statSync(note).ino !== former.statSync().ino, "The note must be a new file.");
          assertEquals([typeof id, id === stored.id, pid], ["string", false, Number(Deno.readTextFileSync(lock))]);
          assertGreater(claimedAt, stored.claimedAt);

          claim(stored.claimedAt);
          for (let i = 0; i < 50; i++) {
            await clock.advance(100);
            await wait(1, systemClock);
          }
          assertEquals(runs[0].signal.aborted, false);
          claim(claimedAt + 1);
          await whileAdvancing(clock, () => waitFor("the end of the run", () => runs[0].signal.aborted));
        } finally {
          await whileAdvancing(clock, () => job.close());
        }
      }),
  );
}
