// Gives a durable state machine a state that takes over half of a volume, so that no snapshot fits beside it.
import type { Bytes } from "../../../../core/entry.ts";
import { ABILITIES } from "../../../../effects/base/abilities.ts";
import { PLAIN_STATE } from "../../../../effects/machine/abilities.ts";
import type { StateMachine } from "../../../../effects/machine/state_machine.ts";
import type { AppHost } from "../../../../effects/testing/sim/simulated_host/host.ts";
import { VOLUME_BYTES } from "../../../../effects/testing/sim/simulated_host/inspect.ts";

export const STATE_BYTES: number = Math.floor(0.55 * VOLUME_BYTES);

export function withLargeState<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  host: AppHost<C, R, Q, A>,
): StateMachine<C, R, Q, A> {
  let size = STATE_BYTES;
  const resize = (bytes: number): void => {
    host.limitDisk((host.disk.space?.("")?.freeBytes ?? Infinity) + size - bytes);
    size = bytes;
  };
  const durability = {
    ...machine.durability!,
    size: () => size,
    [ABILITIES]: { ...PLAIN_STATE, discard: () => Promise.resolve(resize(0)) },
  };
  return {
    ...machine,
    durability,
    snapshot: () => withBallast(machine.snapshot()),
    restore: (chunks, at) => machine.restore(withoutBallast(chunks), at).then(() => resize(STATE_BYTES)),
  };
}

async function* withBallast(chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
  yield* chunks;
  yield new Uint8Array(STATE_BYTES);
}

async function* withoutBallast(chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes> {
  for await (const chunk of chunks) if (chunk.length !== STATE_BYTES) yield chunk;
}
