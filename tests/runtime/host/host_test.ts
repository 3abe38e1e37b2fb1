import { assertEquals, assertStringIncludes } from "@std/assert";
import { DEFAULT_OPTIONS, type Message, NO_MEMBERS, type Outbox, proposal } from "../../../core/mod.ts";
import { EMPTY_DISK } from "../../../effects/runtime/host/durable_state.ts";
import { type Host, runEffects, runHost, tell } from "../../../effects/runtime/host/host.ts";
import { makeSnapshot, startHost } from "../../../effects/runtime/host/start_host.ts";
import type { Machine } from "../../../effects/runtime/host/applied_state.ts";
import { right } from "../../either.ts";
import { testsThatNeed } from "../../permissions.ts";

const FIRST: Machine = { index: 0, term: 0, configuration: { ...NO_MEMBERS, voters: [1, 2, 3] } };

/** Hosts that pass each other's messages on until none is left. */
class Cluster {
  readonly hosts = new Map<number, Host>([1, 2, 3].map((id) => [id, started(id)[0]]));

  host(id: number): Host {
    const host = this.hosts.get(id);
    if (host === undefined) throw new Error(`There is no host ${id}.`);
    return host;
  }

  run(id: number, message: Message): void {
    const [after, sent] = runHost(this.host(id), message);
    this.hosts.set(id, after);
    for (const one of sent) if ("to" in one) this.run(one.to, one);
  }
}

function started(id: number, disk = EMPTY_DISK, machine = FIRST): readonly [Host, Outbox] {
  return right(startHost({ id, options: DEFAULT_OPTIONS }, disk, machine));
}

Deno.test("A host that does everything at once", async (t) => {
  await t.step("elects a leader with two others, and applies what it commits", () => {
    const cluster = new Cluster();
    cluster.run(1, { type: "Campaign" });
    cluster.run(1, { type: "Propose", ticket: 1, entries: [proposal(Uint8Array.of(7))] });
    for (const { node, disk, machine, queue, pending } of cluster.hosts.values()) {
      assertEquals([node.role, node.term], [node.id === 1 ? "leader" : "follower", 1]);
      assertEquals([disk.log.last.index, machine.index, node.applied], [2, 2, 2]);
      assertEquals([queue.length, pending.length], [0, 0]);
    }
  });

  await t.step("starts from its disk after a crash, and from a snapshot if the log before it is gone", () => {
    const cluster = new Cluster();
    cluster.run(1, { type: "Campaign" });
    const [host, messages] = makeSnapshot(cluster.host(2));
    assertEquals(messages.map(({ type }) => type), ["SnapshotAvailable", "Compact"]);
    const [again] = started(2, host.disk, host.machine);
    assertEquals([again.node.log.snapshot.index, again.node.applied, again.node.term], [1, 1, 1]);
  });

  await t.step("applies what was committed before a crash once more", () => {
    const cluster = new Cluster();
    cluster.run(1, { type: "Campaign" });
    const [host, outbox] = started(3, cluster.host(3).disk);
    assertEquals(runEffects(host, outbox)[0].pending.length, 1);
  });
});

Deno.test("A host that takes its time", async (t) => {
  await t.step("asks nobody for a vote before its own is durable", () => {
    const [host, messages] = tell(started(1)[0], { type: "Campaign" });
    assertEquals([host.node.role, host.queue.length, messages.length], ["candidate", 1, 0]);
  });
});

testsThatNeed("read")("docs/reference/reducer.md shows the code of the host", async () => {
  const read = (path: string): Promise<string> => Deno.readTextFile(new URL(`../../../${path}`, import.meta.url));
  const code = await read("effects/runtime/host/host.ts");
  const shown = code.slice(code.indexOf("/** Carries out an outbox"), code.indexOf("/** The state machine does"));
  assertStringIncludes(await read("docs/reference/reducer.md"), shown.trim());
});
