// The deployments that the exhaustive check explores.
import * as O from "fp-ts/lib/Option.js";
import type { Config } from "../../../../core/forming/config.ts";
import { PROGRAM } from "../fixtures.ts";
import { addressOf, type Scenario, SHARED_NAME } from "./world.ts";

const times = <A>(length: number, make: (i: number) => A): readonly A[] => Array.from({ length }, (_, i) => make(i));

function withId(i: number, size: number, more: Partial<Config> = {}): Config {
  const founders = new Map(times(size, (i) => [i + 1, addressOf(i)]));
  return { ...PROGRAM, address: O.some(addressOf(i)), claim: O.some({ id: i + 1, founders }), ...more };
}

function listing(i: number, size: number): Config {
  return { ...PROGRAM, address: O.some(addressOf(i)), seeds: times(size, addressOf) };
}

function named(i: number, isEphemeral: boolean, expect = 3): Config {
  return { ...PROGRAM, address: O.some(addressOf(i)), seeds: [SHARED_NAME], expect: O.some(expect), isEphemeral };
}

const NODE: Partial<Config> = { isProgram: false, startsOver: "Never", acceptsJoins: false };
const SERVE: Partial<Config> = { isProgram: false, startsOver: "AfterGrowth" };

const ALONE = { alone: withId(0, 1) };
const LARGE = { minFaults: 1 };

/** Each fault multiplies the states by about ten, and by more under the schedule `any`. */
function scenario(
  name: string,
  maxFaults: Scenario["maxFaults"],
  configs: readonly Config[],
  more: Partial<Scenario> = {},
): Scenario {
  return { name, configs, formed: configs.length, maxFaults, ...more };
}

export const SCENARIOS: readonly Scenario[] = [
  scenario("nodes", { any: 4 }, times(3, (i) => withId(i, 3, NODE)), { formed: 0, writesFirstCluster: true }),
  scenario("ids", { any: 2, prompt: 4 }, times(3, (i) => withId(i, 3)), { formed: 0 }),
  scenario("list", { any: 4 }, times(3, (i) => listing(i, 3))),
  scenario("first-start", { any: 2, prompt: 4 }, times(3, (i) => listing(i, 3)), { formed: 0 }),
  scenario("first-start-by-name", { any: 1, prompt: 4 }, times(3, (i) => named(i, false)), { formed: 0 }),
  scenario("growth", { any: 1, prompt: 4 }, times(3, (i) => withId(i, 3)), { ...ALONE, formed: 0 }),
  scenario("stored-premature", { any: 1, prompt: 3 }, times(3, (i) => withId(i, 3)), {
    ...ALONE,
    formed: 0,
    hasPrematureCluster: true,
  }),
  scenario("growth-of-serve", { prompt: 4 }, times(3, (i) => withId(i, 3, SERVE)), {
    alone: withId(0, 1, SERVE),
    formed: 0,
  }),
  scenario("one-address", { any: 2, prompt: 4 }, [withId(0, 1), listing(1, 1), listing(2, 1)], ALONE),
  scenario("one-address-without-id", { any: 2, prompt: 4 }, times(3, (i) => listing(i, 1)), { alone: listing(0, 1) }),
  scenario("ephemeral", { any: 1, prompt: 4 }, times(3, (i) => named(i, true))),
  scenario("ephemeral-surplus", { any: 1, prompt: 4 }, times(3, (i) => named(i, i > 0, 2))),
  scenario("vacant-address", { any: 4 }, times(2, (i) => ({ ...listing(i, 1), isEphemeral: true })), {
    onlyFaults: ["closes", "loses its disk"],
  }),
  scenario("deploy", { prompt: 1 }, times(4, (i) => named(i, true)), { ...LARGE, formed: 3 }),
  scenario("surge", { prompt: 2 }, times(6, (i) => named(i, true)), {
    ...LARGE,
    formed: 3,
    onlyFaults: ["and all other young processes are discarded"],
  }),
  scenario("five-ids", { any: 2 }, times(5, (i) => withId(i, 5)), LARGE),
  scenario("five-listed", { any: 2 }, times(5, (i) => listing(i, 5)), { minFaults: 2 }),
  scenario("five-at-one-address", { prompt: 2 }, times(5, (i) => listing(i, 1)), { ...LARGE, alone: listing(0, 1) }),
  scenario("five-ephemeral", { prompt: 2 }, times(5, (i) => named(i, true)), LARGE),
];
