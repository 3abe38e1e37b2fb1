// Leaders, members and jobs that come and go.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import type { MemberChanges } from "../../../mod.ts";
import { waitFor } from "../../support/wait.ts";
import type { Scenario } from "../world.ts";

export const MEMBER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  "throwing-job": {
    isAboveTransport: true,
    repetitions: 50,
    async start(world) {
      let runs = 0;
      await world.member(1, world.setup.addresses.slice(0, 1), {}, async (_signal, _fence, store) => {
        store.subscribe(() => {});
        await store.read({ signal: world.signal });
        throw new Error(`run ${++runs} has failed`);
      });
      return () => {
        const before = runs;
        return world.fastForward("the next run", () => runs > before);
      };
    },
  },

  "election": {
    isAboveTransport: true,
    repetitions: 8,
    async start(world) {
      const cluster = world.setup.addresses.slice(0, 3);
      const members = await Promise.all([1, 2, 3].map((id) => world.member(id, cluster, {}, () => {})));
      return async () => {
        const { node } = await waitFor("a leader", () => members.find(({ isLeader }) => isLeader));
        const { term } = node.status();
        const next = members[node.id % 3];
        await waitFor("the next term", async () => {
          await node.transferLeadership(next.node.id, { signal: world.signal });
          return node.status().term > term;
        });
        await next.dispatch(1, { signal: world.signal });
      };
    },
  },

  "replaced-member": {
    isAboveTransport: true,
    repetitions: 2,
    longRepetitions: 50,
    async start(world) {
      const { addresses, directory } = world.setup;
      const cluster = addresses.slice(0, 3);
      const [first, , third] = await world.members(cluster);
      const address = cluster[2];
      // On a busy machine, the outcome of a request may be unknown, so the configuration decides.
      const change = (changes: MemberChanges, voters: number): Promise<boolean> =>
        waitFor(`${voters} voters`, async () => {
          await first.node.changeMembers(changes);
          return first.node.status().configuration.voters.length === voters;
        });
      let last = third;
      return async () => {
        const { id } = last.node;
        await last.close();
        rmSync(`${directory}/${id}`, { recursive: true });
        await change({ remove: [id] }, 2);
        // Members remember a former one, and what they have logged about it, for up to 20 minutes.
        if (id % 10 === 0) world.clock.skip(600_000);
        last = await world.member(3, cluster, { ...world.options(id + 1, address), address, join: true });
        await change({ add: new Map([[id + 1, address]]) }, 3);
        assert.equal(await first.dispatch(1), await last.read());
      };
    },
  },

  "start-and-close": {
    repetitions: 3,
    async start(world) {
      const { addresses, tls } = world.setup;
      const cluster = addresses.slice(0, 3);
      // Each start writes 12 kB of metadata, so disk use would otherwise depend on the time since the last compaction.
      const compaction = { entries: 2 };
      const [, , third] = await world.members(cluster, { compaction });
      await third.close();
      const options = { compaction, closeOnSignal: true, monitor: { listen: addresses[3], tls: tls?.own } };
      return async () => {
        const member = await world.member(3, cluster, options, () => {});
        await member.dispatch(1, { signal: world.signal });
        await member.close();
        assert.equal((await member.node.barrier())._tag, "Left");
      };
    },
  },
};
