// Single hosts of `startHost`, and what their tests share.
import type * as E from "fp-ts/lib/Either.js";
import { type HostFailure, memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { left } from "../support/either.ts";
import { TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";

export function failureOf(result: E.Either<HostFailure, unknown>) {
  return [left(result).type, left(result).mayTakeEffect];
}

/** A host whose peers are played by the test. */
export async function alone(options: TextOptions = {}) {
  const clock = new SimulatedClock();
  const sent: unknown[] = [];
  const send = (_: number, json: unknown) => sent.push(json);
  const defaults = { id: 1, voters: [1, 2, 3], storage: memoryHostStorage(), machine: TEXT_MACHINE };
  const host = await startHost({ ...defaults, send, clock, random: seededRandom(1), ...options });
  return { clock, host, sent };
}

export async function soleLeader(options: TextOptions = {}) {
  const { clock, host } = await alone({ voters: [1], ...options });
  await clock.advance(2_000);
  return host;
}

/** Collects what `console.warn` gets, until it is disposed. */
export function captureWarnings(): string[] & Disposable {
  const { warn } = console;
  const warnings: string[] = [];
  console.warn = (text) => warnings.push(text);
  return Object.defineProperty(warnings, Symbol.dispose, { value: () => console.warn = warn }) as string[] & Disposable;
}
