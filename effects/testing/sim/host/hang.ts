/**
 * Hangs: a disk or state machine stops responding while the rest of its process keeps running.
 *
 * @module
 */
import type { StateMachine } from "../../../runtime/node/state_machine.ts";

/** Blocks the completion of one component's operations. */
export class Hang {
  #blocked: (() => void)[] | null = null;

  get active(): boolean {
    return this.#blocked !== null;
  }

  /** Whether an operation is waiting for the hang to end. */
  get isBlocking(): boolean {
    return this.#blocked !== null && this.#blocked.length > 0;
  }

  begin(): void {
    this.#blocked ??= [];
  }

  end(): void {
    const blocked = this.#blocked ?? [];
    this.#blocked = null;
    for (const complete of blocked) complete();
  }

  /** Calls `complete` now, or when the hang ends. */
  pass(complete: () => void): void {
    if (this.#blocked === null) complete();
    else this.#blocked.push(complete);
  }
}

/** Wraps `machine` so that `apply` does not return during a hang. Calls `overlapped` if the node queries it meanwhile. */
export function hangingMachine<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  hang: Hang,
  { overlapped, resumed }: { readonly overlapped: () => void; readonly resumed: () => Promise<void> },
): StateMachine<C, R, Q, A> {
  const overrides: Pick<StateMachine<C, R, Q, A>, "apply" | "query"> = {
    apply(batch) {
      const replies = machine.apply(batch);
      if (!hang.active) return replies;
      const ended = new Promise<void>((resolve) => hang.pass(resolve)).then(resumed);
      return Promise.all([replies, ended]).then(([applied]) => applied);
    },
    query(query, at) {
      if (hang.isBlocking) overlapped();
      return machine.query(query, at);
    },
  };
  // A proxy also forwards optional hooks and the members of class instances. Its target is a copy, in case `machine` is frozen.
  return new Proxy({ ...machine }, {
    get(_, name) {
      if (name === "apply" || name === "query") return overrides[name];
      const member: unknown = Reflect.get(machine, name);
      return typeof member === "function" ? member.bind(machine) : member;
    },
  });
}
