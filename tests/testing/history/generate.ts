// Generates linearizable histories by executing each operation between its call and its return.
import type { Operation, OperationName } from "../../../effects/testing/history/operation.ts";
import type { Random } from "../../../effects/base/random/random.ts";
import { Store } from "./store.ts";

export interface Shape {
  /** The number of sequential clients. */
  readonly clients: number;
  /** The number of operations. */
  readonly operations: number;
  /** The number of keys. */
  readonly keys: number;
  /** The operations to draw from; repeat one to weight it. */
  readonly names: readonly OperationName[];
  /** The fraction of operations with an unknown outcome. Half of those take effect. */
  readonly unknown: number;
  /** The number of distinct values. Default: every value is unique. */
  readonly values?: number;
}

/** All kinds of operation. */
export const ALL: readonly OperationName[] = ["get", "get", "get", "put", "put", "append", "cas", "delete"];

interface Planned {
  readonly operation: Operation;
  readonly at: number;
  readonly happens: boolean;
}

/** A history that is linearizable by construction. */
export function generate(shape: Shape, random: Random): readonly Operation[] {
  const planned = plan(shape, random).sort((a, b) => a.at - b.at);
  const store = new Store();
  const seen = new Map<string, string[]>();
  const operations: Operation[] = [];
  for (const { operation, happens } of planned) {
    // Use the current value, so that cas often succeeds.
    const values = seen.get(operation.key) ?? [];
    const expect = operation.op === "cas" ? values.at(-1 - below(random, 2)) ?? null : null;
    const asked = { ...operation, expect };
    const output = happens ? store.apply(asked) : null;
    if (operation.value !== null) seen.set(operation.key, [...values.slice(-4), store.get(operation.key) ?? ""]);
    operations.push(asked.return === null ? asked : { ...asked, ok: true, output });
  }
  return operations.sort((a, b) => a.call - b.call);
}

function plan({ clients, operations, keys, names, unknown, values }: Shape, random: Random): Planned[] {
  const free = Array.from({ length: clients }, () => random.next() * 10);
  return Array.from({ length: operations }, (_, number) => {
    const client = below(random, clients);
    const op = names[below(random, names.length)];
    const call = free[client] + random.next() * 10;
    const at = call + random.next() * 20;
    const end = at + random.next() * 20;
    const open = random.next() < unknown;
    free[client] = open ? call + random.next() * 10 : end + 0.001;
    const late = open ? random.next() * 200 : 0;
    const written = op === "incr" ? "1" : values === undefined ? `v${number}.` : `v${below(random, values)}.`;
    return {
      operation: {
        client,
        op,
        key: `k${below(random, keys)}`,
        value: op === "get" || op === "delete" ? null : written,
        expect: null,
        call,
        return: open ? null : end,
        ok: null,
        output: null,
      },
      at: at + late,
      happens: !open || random.next() < 0.5,
    };
  });
}

/** An integer from 0 to `limit` − 1. */
export function below(random: Random, limit: number): number {
  return Math.floor(random.next() * limit);
}
