// Three releases of a billing service, and a cluster that runs them on simulated time.
import * as t from "io-ts";
import * as raft from "../../../../effects/mod.ts";
import { type Options, Service } from "../replica/marks/service.ts";

const Charge = t.type({ type: t.literal("charge") });
const Discounted = t.intersection([Charge, t.partial({ discount: t.number })]);
const SetPrice = t.type({ type: t.literal("setPrice"), price: t.number });

export const CHARGE = { type: "charge" } as const;
export const SET_PRICE = { type: "setPrice", price: 30 } as const;

/** Each charge costs 10. */
export const PLAIN = {
  initial: { balance: 10_000 },
  commandCodec: raft.jsonCodec(Charge),
  apply: ({ balance }: { balance: number }): [{ balance: number }, number] => [{ balance: balance - 10 }, 10],
};

export interface Credit {
  readonly credit: number;
  readonly price: number;
}

export const RULES = {
  commandCodec: raft.jsonCodec(t.union([Discounted, SetPrice])),
  apply(state: Credit, command: t.TypeOf<typeof Discounted> | t.TypeOf<typeof SetPrice>): [Credit, number] {
    if (command.type === "setPrice") return [{ ...state, price: command.price }, 0];
    const cost = state.price - (command.discount ?? 0);
    return [{ ...state, credit: state.credit - cost }, cost];
  },
};

export function migrate({ balance }: { balance: number }): Credit {
  return { credit: balance, price: 20 };
}

/** It renames the balance, and each charge costs 20. */
export const FIRST = raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate });
/** The same, after the plain machine has been deleted. */
export const FIRST_ALONE = raft.defineMachine({ ...RULES, version: 1, initial: migrate(PLAIN.initial) });
/** It doubles the price. */
export const SECOND = raft.defineMachine({
  ...RULES,
  version: 2,
  previous: FIRST,
  migrate: (state) => ({ ...state, price: 2 * state.price }),
});

export class Billing extends Service {
  /** Every log line of every node. */
  readonly lines: string[] = [];

  static async running(machine: object, size = 3): Promise<Billing> {
    const billing = new Billing({ size });
    await billing.deploy(machine, [...billing.cluster.keys()]);
    return billing;
  }

  async deploy(machine: object, ids: readonly number[] = [1, 2, 3], options: Options = {}): Promise<void> {
    const logger = raft.textLogger((line) => this.lines.push(line), { level: "info" });
    for (const id of ids) {
      await this.start(id, machine as never, { logger, ...options });
      await this.clock.advance(2_000);
    }
  }

  /** The reply, or the reason and the message of a failure. */
  async send(command: object = CHARGE, { at = 1, idempotencyKey }: { at?: number; idempotencyKey?: string } = {}) {
    const result = await this.wait(this.node(at).propose(command as never, { idempotencyKey }));
    if (result._tag === "Right") return result.right as unknown;
    return `${"reason" in result.left ? result.left.reason : result.left.type}: ${Object(result.left).message}`;
  }

  async credits(): Promise<readonly number[]> {
    const credits = [];
    for (const id of this.nodes.keys()) credits.push((await this.state(id) as unknown as Credit).credit);
    return credits;
  }

  machineAt(id: number): raft.Status["machine"] {
    return this.node(id).status().machine;
  }
}
