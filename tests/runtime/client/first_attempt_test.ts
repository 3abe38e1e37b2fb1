// A request that a proxy delays is not applied twice, and neither wrong clocks nor older nodes keep a client from writing.
import { assertEquals } from "@std/assert";
import { dateOf } from "../../../effects/base/clock/clock.ts";
import { right } from "../../support/either.ts";
import { ServedCluster } from "./served.ts";

function skewedClock({ cluster: { clock } }: ServedCluster, skewMs: number) {
  return { now: () => clock.now(), after: clock.after.bind(clock), date: () => dateOf(clock) + skewMs };
}

for (const skewMs of [0, 3_600_000]) {
  Deno.test(`a request that arrives minutes late is refused, if the client's clock is ${skewMs} ms ahead`, async () => {
    const served = await ServedCluster.started(1);
    const { clock } = served.cluster;
    const delayed: (() => Promise<Response>)[] = [];
    served.between = (request, node) => {
      if (delayed.length > 0) return node(request);
      delayed.push(() => node(request));
      return Promise.resolve(new Response(null, { status: 504 }));
    };
    const client = served.client({ clock: skewedClock(served, skewMs) });
    assertEquals(right(await clock.waitFor(client.propose(5))), 5);
    await clock.advance(120_000);
    assertEquals((await clock.waitFor(delayed[0]())).status, 409);
    assertEquals(served.cluster.counter(1).added, [5]);
    await served.cluster.close();
  });
}

Deno.test("a client whose clock is wrong needs one more request, once", async () => {
  for (const skewMs of [-100_000, 5_000, 1e12]) {
    const served = await ServedCluster.started(1);
    const { clock } = served.cluster;
    await clock.advance(100_000);
    const client = served.client({ clock: skewedClock(served, skewMs) });
    for (const sum of [1, 2, 3]) assertEquals(right(await clock.waitFor(client.propose(1))), sum);
    assertEquals(served.asked.length, 4);
    await served.cluster.close();
  }
});
