// The reducer never mutates an existing node, message or outbox.
import { assert, assertEquals } from "@std/assert";
import fc from "fast-check";
import { entryAt } from "../../../core/entry.ts";
import { type Message, type Node, type Outbox, proposal, type Step, step } from "../../../core/mod.ts";
import type { Action } from "./action.ts";
import { canonical, hashOf } from "./canonical.ts";
import { deepFreeze } from "./freeze.ts";
import { plausibleMessages } from "./messages.ts";
import { assertAlways, budget } from "./run.ts";
import { anySchedule } from "./schedule.ts";
import { pastOf } from "./scenario.ts";
import { PLAIN, type Setup } from "./setup.ts";
import { World } from "./world.ts";
import { times } from "../../support/times.ts";
import type { Reducer } from "../cluster/cluster.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("A run whose nodes, messages and outboxes are all frozen", LANDING, () => {
  it("equals the unfrozen run", () => {
    assertAlways(anySchedule(60), budget(150), (setup, actions) => {
      assertEquals(resultsOf(setup, actions, frozen), resultsOf(setup, actions, step));
    });
  });

  function frozen(node: Node, message: Message): Step {
    return deepFreeze(step(deepFreeze(node), deepFreeze(message)));
  }

  // Every state and every outbox, in order.
  function resultsOf(setup: Setup, actions: readonly Action[], reducer: Reducer): readonly number[] {
    const results: number[] = [];
    const recording: Reducer = (node, message) => {
      const result = reducer(node, message);
      results.push(hashOf(result));
      return result;
    };
    const world = new World(setup, [], recording);
    for (const action of actions) world.act(action);
    return results;
  }
});

describe("Old states of a long run stay unchanged", LANDING, () => {
  it("after later steps and forks", () => {
    const kept = longRun({ ...PLAIN, spare: 2, options: { electionTick: 3, maxSizePerMsg: 40 } }, times(30, 6));
    assert(kept.length > times(4000, 600), `a long run has more than ${kept.length} states`);
    forkFrom(kept);
    assertUnchanged(kept);
  });

  it("across a boundary between chunks of the log", () => {
    const past = [1, 2, 3].map(() => pastOf(new Array<number>(1022).fill(1), 1, 1000));
    const kept = longRun({ ...PLAIN, past }, times(12, 5));
    const lengths = kept.map(({ node: { log } }) => log.last.index);
    assert(Math.min(...lengths) < 1024 && Math.max(...lengths) > 1030, "the logs must cross a chunk boundary");
    forkFrom(kept);
    assertUnchanged(kept);
  });

  interface Kept {
    readonly node: Node;
    readonly message: Message;
    readonly outbox: Outbox;
    readonly hash: number;
  }

  function keep(node: Node, message: Message, outbox: Outbox): Kept {
    return { node, message, outbox, hash: hashOf([node, message, outbox]) };
  }

  // Schedules of all profiles, one after the other, in one cluster.
  function longRun(setup: Setup, count: number): Kept[] {
    const kept: Kept[] = [];
    const check = {
      name: "keep",
      stepped: ({ after, message, outbox }: { after: Node; message: Message; outbox: Outbox }) =>
        void kept.push(keep(after, message, outbox)),
    };
    const world = new World(setup, [check]);
    for (const actions of fc.sample(anySchedule(60), { seed: budget(1).seed, numRuns: count })) {
      for (const action of actions) world.act(action);
    }
    return kept;
  }

  // Forks every seventh state with appends, truncations and random messages.
  function forkFrom(kept: Kept[]): void {
    const foreign = fc.sample(plausibleMessages(), { seed: 2, numRuns: 400 });
    const count = kept.length;
    for (let i = 0; i < count; i += 7) {
      let { node } = kept[i];
      for (const message of [...appends(node), ...foreign.slice(i % 390, (i % 390) + 5)]) {
        const [after, outbox] = step(node, message);
        kept.push(keep(after, message, outbox));
        node = after;
      }
    }
  }

  function appends({ id, term, commit, log }: Node): readonly Message[] {
    const from = id + 1;
    const higher = term + 1;
    const follow = (index: number) => [1, 2].map((k) => entryAt(proposal(Uint8Array.of(k)), index + k, higher));
    const header = { type: "Append", from, to: id, term: higher, commit: 0 } as const;
    const replaced = Math.max(commit, log.last.index - 1);
    return [
      { ...header, prev: log.last, entries: follow(log.last.index) },
      { ...header, prev: log.idAt(replaced), entries: follow(replaced) },
    ];
  }

  function assertUnchanged(kept: readonly Kept[]): void {
    for (const { node, message, outbox, hash } of kept) {
      if (hashOf([node, message, outbox]) === hash) continue;
      assertEquals("changed", canonical(node));
    }
  }
});
