// An automatic change of the voters waits until they have answered. Another change may overtake it meanwhile.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../../core/configuration.ts";
import { SimulatedClock } from "../../../../effects/mod.ts";
import { Membership } from "../../../../effects/runtime/node/forming/membership.ts";
import { EMPTY_RECORD } from "../../../../effects/runtime/node/state/cluster_record.ts";

/** Whether the leader proposes to swap learner 5 for voter 4, if `overtaking` takes effect first. */
async function proposesSwap(overtaking: Partial<ConfigurationIds>): Promise<boolean> {
  const clock = new SimulatedClock();
  const configuration: ConfigurationIds = { ...NO_MEMBERS, voters: [1, 2, 3, 4], learners: [5] };
  const withMembers = (ids: ConfigurationIds): object => ({ ...ids, members: [...ids.voters, ...ids.learners] });
  const node = {
    ...{ id: 1, role: "leader", applied: 1, own: { pendingConfIndex: 1 }, options: { electionTick: 10 } },
    configuration: withMembers(configuration),
  };
  let isProposed = false;
  const add = (): Promise<unknown> => {
    isProposed = true;
    return Promise.resolve(E.right({ type: "Reconfigured", changed: true }));
  };
  const membership = new Membership({
    clock,
    cluster: { heardAt: () => clock.now() },
    offers: { isStranded: () => false },
    engine: { node },
    queue: { add },
    results: null,
    requests: { rejected: (reason: string) => ({ type: "Rejected", reason }) },
    settings: { requestTimeoutMs: 5_000, tickMs: 100 },
    signal: new AbortController().signal,
    system: { addresses: new Map(), cluster: EMPTY_RECORD },
  } as never);
  const outcome = membership.reconfigure({
    type: "Reconfigure",
    promote: [5],
    demote: [],
    remove: new Map([[4, "Silent"]]),
  });
  node.configuration = withMembers({ ...configuration, ...overtaking });
  assertEquals(E.isRight(await clock.waitFor(outcome)), isProposed);
  return isProposed;
}

Deno.test("a stale change of the voters is not proposed", async () => {
  assertEquals(await proposesSwap({}), true);
  assertEquals(await proposesSwap({ learners: [5, 6] }), true, "a learner was added");
  assertEquals(await proposesSwap({ voters: [1, 2, 4] }), false, "a voter was removed");
  assertEquals(await proposesSwap({ voters: [1, 2, 4, 6] }), false, "a voter was replaced");
  assertEquals(await proposesSwap({ learners: [] }), false, "the learner was removed");
});
