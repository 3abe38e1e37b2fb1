// `leaseEndsOnDisconnect` with real processes and a proxy that resets only the followers' side.
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { linesOf } from "../../support/lines.ts";
import { ProxiedNetwork } from "../../tools/processes/proxy.ts";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { spawnProcess } from "../../support/process.ts";
import { times } from "../../support/times.ts";
import type { FencedWrite } from "./fenced_worker.ts";
import { waitFor } from "../../support/wait.ts";

const IDS: readonly number[] = [1, 2, 3];
const ELECTION_MS = 1_000;
const WORKER = fileURLToPath(new URL("./fenced_worker.ts", import.meta.url));

/** Rejects a write whose fence is below the highest one so far. */
class FencedResource {
  readonly accepted: FencedWrite[] = [];
  readonly rejected: FencedWrite[] = [];

  async serve({ stdout }: Deno.ChildProcess): Promise<void> {
    for await (const line of linesOf(stdout)) {
      const write: FencedWrite = JSON.parse(line);
      (write.fence >= (this.accepted.at(-1)?.fence ?? 0) ? this.accepted : this.rejected).push(write);
    }
  }

  /** Waits until the latest accepted write comes from a process other than `id`. */
  async writerOtherThan(id: number): Promise<void> {
    await waitFor("a write of a new run", () => (this.accepted.at(-1)?.id ?? id) !== id);
  }
}

/** Resets the followers' side once, and waits for the next run. */
async function reset(network: ProxiedNetwork, resource: FencedResource): Promise<void> {
  const healedAt = Date.now();
  // A follower keeps a full promise for an election timeout after it has started or reconnected.
  await waitFor("all members to stay connected", () => {
    const { connectedSince = null, date = 0 } = resource.accepted.at(-1) ?? {};
    return connectedSince !== null && date > Math.max(healedAt, connectedSince) + ELECTION_MS;
  });
  const start = resource.accepted.length;
  const old = resource.accepted[start - 1];
  // A follower's new connection would tell the leader, so the worst case is that none gets through.
  for (const id of IDS.filter((id) => id !== old.id)) {
    network.links.set(id, old.id, { isCut: true });
    network.links.set(old.id, id, { isCut: true });
    network.disconnectOneSide(id, old.id);
  }
  await resource.writerOtherThan(old.id);
  const movedAt = Date.now();
  await waitFor(
    "a write after the old lease",
    () => resource.accepted.some(({ date }) => date > movedAt + ELECTION_MS),
  );
  const writes = resource.accepted.slice(start);
  const first = writes.findIndex(({ id }) => id !== old.id);
  assertEquals(writes.slice(first).filter(({ id }) => id === old.id), [], "the old run wrote after the new one");
  network.links.heal();
}

releaseTest("no two runs overlap when a proxy resets only the followers' side", async () => {
  const directory = tempDirectory();
  const addresses = freeAddresses(IDS.length);
  const network = new ProxiedNetwork({
    targets: new Map(IDS.map((id) => [id, addresses[id - 1]])),
    clock: systemClock,
  });
  const cluster = IDS.map((id) => network.addressOf(id));
  const children = IDS.map((id) => {
    const options = {
      id,
      cluster,
      listen: addresses[id - 1],
      dataDir: `${directory}/${id}`,
      leaseEndsOnDisconnect: true,
    };
    const args = ["run", "--quiet", "--allow-all", WORKER, JSON.stringify(options)];
    return spawnProcess(Deno.execPath(), args, { stdout: "piped" });
  });
  const resource = new FencedResource();
  const served = children.map((child) => resource.serve(child));
  try {
    await resource.writerOtherThan(0);
    for (let resets = 0; resets < times(10); resets++) await reset(network, resource);
    assertEquals(resource.rejected, []);
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await Promise.all([...served, ...children.map(({ status }) => status), network.close()]);
  }
});
