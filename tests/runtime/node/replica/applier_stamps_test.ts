import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { entryAt, NO_BYTES, proposal } from "../../../../core/entry.ts";
import { DEFAULT_OPTIONS } from "../../../../core/options.ts";
import { bootstrap } from "../../../../core/start.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../../effects/base/logging/logger.ts";
import { Applier } from "../../../../effects/runtime/node/replica/apply.ts";
import { abilitiesOf } from "../../../../effects/runtime/node/state/engine.ts";
import { SystemState } from "../../../../effects/runtime/node/state/system_state.ts";
import { encodeEnvelope } from "../../../../effects/runtime/session/envelope.ts";
import { writeStamp } from "../../../../effects/runtime/session/stamp.ts";
import { memoryStorage } from "../../../../effects/runtime/storage/memory_storage.ts";
import { right } from "../../../support/either.ts";
import { Counter } from "../counter.ts";

class StampCounter extends Counter {
  stamps = 0;

  due(): null {
    return null;
  }

  override apply(batch: { readonly commands: readonly number[]; readonly stamped?: boolean }) {
    if (batch.stamped) this.stamps++;
    return super.apply(batch);
  }
}

describe("a timestamp that does not advance log time", () => {
  for (const isBatched of [false, true]) {
    it(`reaches the state machine when applied ${isBatched ? "with the next command" : "alone"}`, async () => {
      const machine = new StampCounter();
      const ignore = (): void => {};
      const node = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1]));
      const storage = right(await memoryStorage().open());
      const applier = new Applier<number, number, null, number>({
        engine: { node, deliver: ignore, step: () => [], wake: ignore, stop: ignore },
        machine,
        system: new SystemState(),
        storage,
        abilities: abilitiesOf({}, storage),
        clock: new SimulatedClock(),
        logger: silentLogger,
        slowMs: Infinity,
        observer: { applied: ignore, appliedUpTo: ignore, reconfigured: ignore, restored: ignore },
      }, 0);
      const stamp = writeStamp({ time: 1_000, rememberMs: 50_000 }, NO_BYTES);
      const command = encodeEnvelope({ type: "Plain", command: machine.codec.command.encode(7) });
      for (const [i, data] of [stamp, stamp, command].entries()) {
        applier.add([entryAt(proposal(data), i + 1, 1)]);
        if (!isBatched) applier.flush();
      }
      applier.flush();
      assertEquals([machine.stamps, machine.value], [2, 7]);
    });
  }
});
