// Linearizability by its definition: tries every order. For small histories only.
import type { Operation } from "../../../effects/testing/history/operation.ts";
import { Store } from "./store.ts";

/** Whether `operations`, on any keys, have a linearization. */
export function canBeOrdered(operations: readonly Operation[]): boolean {
  return shouldContinue(operations.filter(({ ok }) => ok !== false), new Store());
}

function shouldContinue(left: readonly Operation[], store: Store): boolean {
  if (left.every(({ ok }) => ok === null)) return true; // operations with an unknown outcome may never take effect
  return left.some((next) => {
    const rest = left.filter((operation) => operation !== next);
    if (rest.some((other) => other.return !== null && other.return < next.call)) return false;
    const after = store.copy();
    const output = after.apply(next);
    return (next.ok === null || agree(next, output)) && shouldContinue(rest, after);
  });
}

function agree({ op, output }: Operation, real: string | null): boolean {
  if (op === "put") return true;
  if (op === "get") return output === real;
  return output === null ? op !== "cas" || real === "1" : output === real;
}
