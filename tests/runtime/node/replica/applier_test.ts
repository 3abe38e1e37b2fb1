import { assert } from "@std/assert";
import { entryAt, proposal } from "../../../../core/entry.ts";
import { DEFAULT_OPTIONS } from "../../../../core/options.ts";
import { bootstrap } from "../../../../core/start.ts";
import { type Clock, systemClock } from "../../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import { Applier } from "../../../../effects/runtime/node/replica/apply.ts";
import { abilitiesOf, type Engine } from "../../../../effects/runtime/node/state/engine.ts";
import { SystemState } from "../../../../effects/runtime/node/state/system_state.ts";
import { encodeEnvelope } from "../../../../effects/runtime/session/envelope.ts";
import { memoryStorage } from "../../../../effects/runtime/storage/memory_storage.ts";
import { right } from "../../../support/either.ts";
import { Counter } from "../counter.ts";
import { landingTest } from "../../../support/tiers.ts";

/** Applying a long backlog must not starve the event loop. */

/** Each entry is applied as its own batch. */
const ENTRIES = 100;

/** Returns a resolved promise, which does not yield to I/O. */
class PromisingCounter extends Counter {
  override apply(batch: { readonly commands: readonly number[] }): Promise<readonly number[]> {
    return Promise.resolve(super.apply(batch));
  }
}

landingTest(
  "sockets are served while a backlog is applied, with a synchronous or asynchronous apply",
  async () => {
    for (const counter of [new Counter(), new PromisingCounter()]) {
      const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
      const [one, other] = await Promise.all([
        Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port }),
        listener.accept(),
      ]);
      listener.close();
      const applied = applyBacklog(counter);
      const byte = new Uint8Array(1);
      let turns = 0;
      for (; counter.value < ENTRIES; turns++) {
        await one.write(byte);
        await other.read(byte);
      }
      await applied;
      one.close();
      other.close();
      assert(turns > ENTRIES / 10, `${turns} turns for sockets while ${ENTRIES} batches were applied`);
    }
  },
);

/** Applies all entries, with a clock that advances 5 ms per reading. */
async function applyBacklog(machine: Counter): Promise<void> {
  let now = 0;
  const clock: Clock = { ...systemClock, now: () => now += 5 };
  const storage = right(await memoryStorage().open());
  const engine: Pick<Engine, "node" | "deliver" | "step" | "wake" | "stop"> = {
    node: right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1])),
    deliver: () => {},
    step: () => [],
    wake: () => {},
    stop: (reason) => {
      throw new Error(JSON.stringify(reason));
    },
  };
  const { promise, resolve } = Promise.withResolvers<void>();
  const applier = new Applier({
    abilities: abilitiesOf({}, storage),
    engine,
    machine,
    system: new SystemState(),
    storage,
    clock,
    logger: silentLogger,
    slowMs: Infinity,
    skip: [],
    observer: {
      applied: () => {},
      appliedUpTo: (index) => void (index === ENTRIES && resolve()),
      reconfigured: () => {},
      restored: () => {},
    },
  }, 0);
  const data = encodeEnvelope({ type: "Plain", command: machine.codec.command.encode(1) });
  applier.add(Array.from({ length: ENTRIES }, (_, i) => entryAt(proposal(data), i + 1, 1)));
  applier.flush();
  await promise;
}
