// A caller keeps the reply that it got, and a command is stored as it was given, in both shells.
import { assertEquals, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { jsonCodec } from "../../../mod.ts";
import { inShell, SHELLS } from "./shells.ts";

class Account {
  #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  get cents(): number {
    return this.#cents;
  }

  deposit(cents: number): this {
    this.#cents += cents;
    return this;
  }
}

/** No search could find its account. */
class Bank {
  readonly #account: Account;

  constructor(cents: number) {
    this.#account = new Account(cents);
  }

  deposit(cents: number): Account {
    return this.#account.deposit(cents);
  }
}

const BANK: HostMachine<Bank, number, readonly Account[]> = {
  initial: new Bank(0),
  stateCodec: {
    encode: (bank) => Uint8Array.of(bank.deposit(0).cents),
    decode: ([cents]) => E.right(new Bank(cents)),
  },
  apply: (bank, cents) => [bank, [bank.deposit(cents), new Account(cents)]],
};

for (const shell of SHELLS) {
  Deno.test(`${shell}: later commands do not change a reply with private fields`, () =>
    inShell(shell, BANK, async ({ members }) => {
      const replies = await Promise.all([1, 2, 3].map((cents) => members[1].propose(cents)));
      await members[2].propose(4);
      assertEquals(replies.map((accounts) => accounts.map(({ cents }) => cents)), [[1, 1], [3, 2], [6, 3]]);
    }));

  Deno.test(`${shell}: a Date that jsonCodec would turn into a string is refused`, () => {
    const machine: HostMachine<unknown, unknown, null> = {
      initial: null,
      commandCodec: jsonCodec(t.unknown),
      apply: (_, value) => [value, null],
    };
    return inShell(shell, machine, async ({ members }) => {
      await assertRejects(() => members[1].propose({ ends: new Date(0) }), Error, "value.ends is an instance of Date");
    });
  });

  Deno.test(`${shell}: no restart turns a Date in a state of jsonCodec into a string`, () => {
    const machine: HostMachine<unknown, number, null> = {
      initial: null,
      stateCodec: jsonCodec(t.unknown),
      apply: (_, time) => [{ ends: new Date(time) }, null],
    };
    return inShell(shell, machine, async ({ members, start }) => {
      await members[1].propose(5);
      await members[1].snapshot().catch(() => {});
      await start(1, machine);
      assertEquals(await members[1].read(), { ends: new Date(5) });
    });
  });
}
