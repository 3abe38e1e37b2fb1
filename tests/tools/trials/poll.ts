// Polling and deadlines on an injected clock.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Clock, wait } from "../../../effects/base/clock/clock.ts";

/** Calls `ask` every `everyMs` milliseconds until it returns a value or `timeoutMs` has passed. */
export async function poll<A>(
  clock: Clock,
  { everyMs, timeoutMs }: { readonly everyMs: number; readonly timeoutMs: number },
  ask: () => Option<A> | Promise<Option<A>>,
): Promise<Option<A>> {
  const deadline = clock.now() + timeoutMs;
  for (;;) {
    const found = await ask();
    if (O.isSome(found) || clock.now() >= deadline) return found;
    await wait(everyMs, clock);
  }
}

/** Returns a signal that aborts after `ms` milliseconds. Call `clear` to cancel its timer. */
export function deadline(clock: Clock, ms: number): { readonly signal: AbortSignal; readonly clear: () => void } {
  const controller = new AbortController();
  const clear = clock.after(ms, () => controller.abort());
  return { signal: controller.signal, clear };
}
