import { assertThrows } from "@std/assert";
import { HeapRoom } from "../../../effects/machine/adapter/migrator.ts";

const MIB = 2 ** 20;
const usage = (usedMib: number) => ({ usedBytes: usedMib * MIB, limitBytes: 2_048 * MIB });

Deno.test("a migration is refused only if a large state would overflow the heap", () => {
  assertThrows(() => new HeapRoom().newCheck(usage(800))(20e6), RangeError, "heap of 2048 MiB has no room");
  new HeapRoom().newCheck(usage(2_000))(100);
  new HeapRoom().newCheck(usage(200))(25e6); // an array of numbers
});

Deno.test("the garbage of a trial that has passed does not fail the next one", () => {
  const room = new HeapRoom();
  room.newCheck(usage(300))(7e6);
  room.newCheck(usage(1_400))(7e6);
  assertThrows(() => new HeapRoom().newCheck(usage(1_400))(7e6), RangeError);
});
