// Holders that share no kernel lock, and cannot see each other.
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import fs from "node:fs";
import process from "node:process";
import { HolderNote } from "../../../effects/embedded/jobs/holder_note.ts";
import type { KernelLock } from "../../../effects/base/platform/open_lock.ts";
import { SimulatedClock } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";

const test = Deno.build.os === "linux" ? testsThatNeed("read", "write") : Deno.test.ignore;

/** The locks of a killed holder in another container, those of its successor, and how long the successor waits. */
const CASES: readonly (readonly [readonly KernelLock[], readonly KernelLock[], number])[] = [
  [["native"], ["native"], 0],
  [["native", "sqlite"], ["sqlite"], 0],
  [["native"], ["sqlite"], 30_000],
  [["native"], [], 30_000],
  [[], ["native"], 30_000],
  [[], [], 3_000],
];

function setUp(kinds: readonly KernelLock[]) {
  const [clock, lock] = [new SimulatedClock(), `${tempDirectory()}/holder`];
  Deno.writeTextFileSync(`${lock}.db`, "");
  Deno.writeTextFileSync(`${lock}.note`, JSON.stringify({ kinds, pid: 1, pidNamespace: "another" }));
  return { clock, lock, note: new HolderNote(lock, clock) };
}

for (const [theirs, own, expectedMs] of CASES) {
  test(`a worker with the locks [${own}] waits ${expectedMs} ms for a silent holder with [${theirs}]`, async () => {
    const { clock, note } = setUp(theirs);
    const startedAt = clock.now();
    while (!note.claim(own)) await clock.advance(1_000);
    assertEquals(clock.now() - startedAt, expectedMs);
    note.close();
  });
}

test("a note does not expire while its holder renews it, and is free once removed", async () => {
  const { clock, lock, note } = setUp(["native"]);
  const holder = new HolderNote(lock, clock);
  for (let second = 0; second < 100; second += 20) {
    Deno.utimeSync(`${lock}.note`, second, second);
    assertEquals(note.claim([]), false);
    await clock.advance(40_000);
    holder.renew();
    assertEquals(note.claim([]), false);
  }
  holder.remove();
  assertEquals(note.claim([]), true);
  note.close();
});

test("a socket that is named later proves its holder's death", () => {
  const { clock, lock, note } = setUp(["native"]);
  note.claim(["native"]);
  for (const name of ["earlier", "late"]) note.nameSocket({ name, origin: "here" });
  // With all permissions, the holder would be visible in `/proc`, and its socket would not matter.
  using _ = stub(fs, "readlinkSync", (() => "another") as () => never);
  const isFreeBeside = (name: string): boolean =>
    new HolderNote(lock, clock).isFree([], [{ name, origin: "here", state: "refused", wasReached: false }]);
  assertEquals([isFreeBeside("earlier"), isFreeBeside("late")], [false, true]);
  note.close();
});

test("a holder notices a successor, also after that has closed", async () => {
  const { clock, lock, note } = setUp(["native"]);
  const successor = new HolderNote(lock, clock);
  note.claim(["native"]);
  assertEquals(note.standing(), "Holder");
  while (!successor.claim([])) await clock.advance(10_000);
  assertEquals([note.standing(), successor.standing()], ["Displaced", "Holder"]);
  successor.remove();
  assertEquals(note.standing(), "Displaced");
  for (const one of [note, successor]) one.close();
});

test("of two workers that claim the note at once, only the later one confirms it", () => {
  const [clock, lock] = [new SimulatedClock(), `${tempDirectory()}/holder`];
  const notes = [new HolderNote(lock, clock), new HolderNote(lock, clock)];
  for (const note of notes) note.claim(["native"]);
  Deno.writeTextFileSync(lock, `${process.pid}\n`);
  assertEquals(notes.toReversed().map((note) => note.confirm()), [true, false]);
  assertEquals(notes[1].standing(), "Holder");
  for (const note of notes) note.close();
});

test("a holder notices a successor with its own process id that follows at once", () => {
  const [clock, lock] = [new SimulatedClock(), `${tempDirectory()}/holder`];
  const notes = Array.from({ length: 10 }, () => new HolderNote(lock, clock));
  for (const [i, note] of notes.entries()) {
    note.claim(["native"]);
    Deno.writeTextFileSync(lock, `${process.pid}\n`);
    if (i > 0) assertEquals(notes[i - 1].standing(), "Superseded");
    note.confirm();
  }
  for (const note of notes) note.close();
});

for (const [how, isRemoved] of [["was killed", false], ["has closed", true]] as const) {
  test(`a holder continues after a restore of the note and the lock file of a holder that ${how}`, () => {
    const [clock, lock] = [new SimulatedClock(), `${tempDirectory()}/holder`];
    const takeOver = (now: number): HolderNote => {
      using _ = stub(Date, "now", () => now);
      const note = new HolderNote(lock, clock);
      note.claim(["native"]);
      Deno.writeTextFileSync(lock, `${process.pid}\n`);
      note.confirm();
      return note;
    };
    const earlier = takeOver(2e12);
    const backup = Deno.readFileSync(`${lock}.note`);
    if (isRemoved) earlier.remove();
    earlier.close();
    const holder = takeOver(2e12 + 1);
    Deno.removeSync(`${lock}.note`);
    Deno.writeFileSync(`${lock}.note`, backup);
    Deno.writeTextFileSync(lock, `${process.pid}\n`);
    assertEquals(holder.standing(), "Holder");
    const successor = takeOver(2e12 + 2);
    assertEquals(holder.standing(), "Superseded");
    for (const note of [holder, successor]) note.close();
  });
}

test("a holder notices a successor whose clock is behind", () => {
  const [clock, lock] = [new SimulatedClock(), `${tempDirectory()}/holder`];
  const notes = [2e12, 1e12].map((now) => {
    using _ = stub(Date, "now", () => now);
    const note = new HolderNote(lock, clock);
    note.claim(["native"]);
    Deno.writeTextFileSync(lock, `${process.pid}\n`);
    note.confirm();
    return note;
  });
  assertEquals(notes.map((note) => note.standing()), ["Superseded", "Holder"]);
  for (const note of notes) note.close();
});

const testWithSignals = Deno.build.os === "linux" ? testsThatNeed("read", "write", "run") : Deno.test.ignore;

for (const [answer, isFree] of [["ESRCH", true], ["EPERM", false]] as const) {
  testWithSignals(
    `a holder that /proc does not list is ${isFree ? "gone" : "hidden"} if a signal gets ${answer}`,
    () => {
      const { note } = setUp([]);
      const fail = (code: string): never => {
        throw Object.assign(new Error(code), { code });
      };
      const readLink = (path: string): string => path.endsWith("/ns/pid") ? "another" : fail("ENOENT");
      using _links = stub(fs, "readlinkSync", readLink as typeof fs.readlinkSync);
      using _directories = stub(fs, "existsSync", () => false);
      using _signals = stub(process, "kill", () => fail(answer));
      using _permissions = stub(Deno.permissions, "querySync", () => ({ state: "granted" }) as Deno.PermissionStatus);
      assertEquals(note.isFree([], []), isFree);
    },
  );
}
