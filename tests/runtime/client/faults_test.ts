/** Clients stay linearizable under crashes, partitions, and lost, delayed or duplicated requests. */
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Random } from "../../../effects/base/random/random.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { ServedCluster } from "./served.ts";
import { landingTest } from "../../support/tiers.ts";

/** A client operation: the number to add, or 0 for a read. */
interface Asked {
  readonly added: number;
  readonly called: number;
  readonly returned: number;
  /** The returned sum. Null if the command was rejected, undefined if its outcome is unknown. */
  readonly told: number | null | undefined;
}

for (let seed = 1; seed <= times(50, 2); seed++) {
  landingTest(`client histories are linearizable and apply each command once (seed ${seed})`, async () => {
    const random = seededRandom(seed);
    const served = await ServedCluster.started(3, {}, seed);
    const { cluster } = served;
    served.between = unreliable(random, cluster.clock);
    const history: Asked[] = [];
    const clients = [1, 2, 3, 4].map((id) => work(served, id, seededRandom(seed * 10 + id), history));
    const done = Promise.all(clients);
    let working = true;
    void done.then(() => working = false);
    while (working) await disturb(served, random);
    served.between = (request, node) => node(request);
    const sum = right(await cluster.waitFor(served.client().read(null)));
    const { id } = await cluster.leader();
    assertEquals(cluster.counter(id).value, sum);
    assertOneOrder(cluster.counter(id).added, history);
    await cluster.close();
  });
}

/** An unreliable network between clients and nodes. */
function unreliable(random: Random, clock: ServedCluster["cluster"]["clock"]): ServedCluster["between"] {
  const late = () => new Promise<void>((resolve) => clock.after(random.next() * 20, resolve));
  return async (request, node) => {
    const fate = random.next();
    await late();
    if (fate < 0.1) throw new TypeError("the request is lost");
    if (fate < 0.15) return new Promise(() => {});
    if (fate < 0.2) await node(request.clone());
    const response = await node(request);
    await late();
    if (fate > 0.9) throw new TypeError("the answer is lost");
    return response;
  };
}

/** Injects a temporary fault into a node. */
async function disturb(served: ServedCluster, random: Random): Promise<void> {
  const { cluster } = served;
  const id = 1 + Math.floor(random.next() * 3);
  const crashes = random.next() < 0.5;
  if (crashes) await cluster.stop(id);
  else cluster.isolate(id);
  await cluster.clock.advance(random.next() * 3_000);
  if (crashes) await served.start(id);
  else cluster.network.healAll();
  await cluster.clock.advance(random.next() * 3_000);
}

/** A sequential client. The numbers that it adds are unique to it. */
async function work(served: ServedCluster, id: number, random: Random, history: Asked[]): Promise<void> {
  const { clock } = served.cluster;
  const client = served.client({ random });
  for (let i = 0; i < 15; i++) {
    const added = random.next() < 0.6 ? id + i * 10 : 0;
    const called = clock.now();
    const options = { timeoutMs: random.next() < 0.3 ? 300 : 10_000 };
    const answer = await (added > 0 ? client.propose(added, options) : client.read(null, options));
    const told = E.isRight(answer) ? answer.right : answer.left.type === "Rejected" ? null : undefined;
    history.push({ added, called, returned: clock.now(), told });
    await new Promise<void>((resolve) => clock.after(random.next() * 300, resolve));
  }
}

/** Asserts that `applied` explains every result and respects real-time order. */
function assertOneOrder(applied: readonly number[], history: readonly Asked[]): void {
  assertEquals(new Set(applied).size, applied.length, `a command was applied twice: ${applied}`);
  const sums = [0];
  for (const number of applied) sums.push(sums[sums.length - 1] + number);
  const answered = history.filter(({ told }) => typeof told === "number").map((asked) => {
    const place = sums.indexOf(asked.told ?? NaN);
    assert(place >= 0 && (asked.added === 0 || applied[place - 1] === asked.added), `wrong: ${JSON.stringify(asked)}`);
    return { ...asked, place };
  });
  for (const later of answered) {
    for (const earlier of answered) {
      if (earlier.returned >= later.called) continue;
      const isSeen = later.added > 0 ? earlier.place < later.place : earlier.place <= later.place;
      assert(isSeen, `${JSON.stringify(later)} does not see ${JSON.stringify(earlier)}`);
    }
  }
  for (const { added, told } of history) {
    assert(told !== null || added === 0 || !applied.includes(added), `${added} was rejected and applied`);
  }
}
