/** Sessions, caches, locks and rate limits stay correct while the leader is killed and restarted. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { RELEASE, releaseTest, runsReleaseTests, testsIf } from "../../support/tiers.ts";
import { isGranted } from "../../support/permissions.ts";
import * as js from "./libraries.ts";
import { type Store, withRaftKv, withRedis } from "./outages.ts";
import { isInstalled } from "../redis/real_clients.ts";
import { exceededLimits, locksHeldTwice, lostValues } from "./guarantees.ts";
import * as python from "./python.ts";

// The test names list the libraries that are installed.
const hasPython = runsReleaseTests && isGranted("run") && await python.hasPython();
const valueStores = { ...js.valueStores, ...hasPython ? python.valueStores : {} };
const lockers = { ...js.lockers, ...hasPython ? python.lockers : {} };
const limiters = { ...js.limiters, ...hasPython ? python.limiters : {} };

const hasRedis = runsReleaseTests && isGranted("run") && await isInstalled("redis-server");

releaseTest(`no value is lost or stale in ${Object.keys(valueStores).join(", ")}`, () =>
  withRaftKv(async (store) => {
    assertEquals(await lostValues(valueStores, store), []);
  }));

releaseTest(`no lock is held twice by ${Object.keys(lockers).join(", ")}`, () =>
  withRaftKv(async (store) => {
    assertEquals(await locksHeldTwice(lockers, store), []);
  }));

releaseTest(`no limit is exceeded by ${Object.keys(limiters).join(", ")}`, () =>
  withRaftKv(async (store) => {
    assertEquals(await exceededLimits(limiters, store), []);
  }));

// Controls: they show that the tests above can detect these failures.
for (
  const [what, broken] of Object.entries({
    "sessions and newer values": (store: Store) => lostValues(valueStores, store),
    "locks": (store: Store) => locksHeldTwice(lockers, store),
    "rate limit counts": (store: Store) => exceededLimits(limiters, store),
  })
) {
  testsIf(hasRedis, RELEASE)(
    `a failover of redis-server loses ${what}`,
    () =>
      withRedis(async (store) => {
        assertNotEquals(await broken(store), []);
      }),
  );
}
