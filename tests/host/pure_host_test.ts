import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { NO_MEMBERS } from "../../core/configuration.ts";
import { DEFAULT_OPTIONS, type Outbox } from "../../core/mod.ts";
import {
  bootHost,
  drainHost,
  EMPTY_DISK,
  type Host,
  type Machine,
  makeSnapshot,
  runEffects,
  tell,
} from "../../effects/host/pure_host.ts";
import { right } from "../support/either.ts";

const INITIAL: Machine = { index: 0, term: 0, configuration: { ...NO_MEMBERS, voters: [1] } };

function started(disk = EMPTY_DISK, machine = INITIAL): readonly [Host, Outbox] {
  return right(bootHost({ id: 1, options: DEFAULT_OPTIONS }, disk, machine));
}

describe("The in-memory host", () => {
  const campaigning = () => tell(started()[0], { type: "Campaign" });
  const elected = () => drainHost(campaigning())[0];

  it("releases no vote before the write is flushed", () => {
    const [host, messages] = campaigning();
    assertEquals([host.node.role, host.queue.length, messages.length], ["candidate", 1, 0]);
  });

  it("finishes all writes and applies when drained", () => {
    const { node, disk, machine, queue, pending } = elected();
    assertEquals([node.role, disk.log.lastIndex, machine.index, node.applied], ["leader", 1, 1, 1]);
    assertEquals([queue, pending], [[], []]);
  });

  it("restarts from a snapshot after compaction", () => {
    const [host, messages] = makeSnapshot(elected());
    assertEquals(messages.map(({ type }) => type), ["SnapshotAvailable", "Compact"]);
    const [{ node }] = started(host.disk, host.machine);
    assertEquals([node.log.snapshot.index, node.applied, node.term], [1, 1, 1]);
  });

  it("reapplies committed entries if the state machine lost them", () => {
    assertEquals(runEffects(...started(elected().disk))[0].pending.length, 1);
  });
});
