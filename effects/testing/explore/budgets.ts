// Limits how often each kind of event may happen on one path of the search, and lists the inputs that are still allowed.
//
// Every state holds the remaining count of each budget (`BUDGETS`), such as one more crash and no more proposals. Few such
// vectors exist, so they are interned, and a state stores only the id of its vector.
import type { Proposal } from "../../../core/entry.ts";
import { type Budget, BUDGETS, type Disconnects, type Limits, UNLIMITED } from "./bounds.ts";
import type { Input } from "./input.ts";
import { Interner } from "./tables.ts";
import { offersWithin } from "./offers.ts";

export interface EnabledInput {
  /** The interned input. */
  readonly input: number;
  /** The interned budgets that remain after the input. */
  readonly left: number;
  readonly leadersOnly: boolean;
  /** The sequence number of the read that this input starts, or 0 if it starts none. */
  readonly read: number;
}

/** The result of spending an exhausted budget. */
export const EXHAUSTED = -1;

/** Interns vectors of remaining budgets. A parameter named `left` is the id of such a vector. */
export class Budgets {
  readonly #left = new Interner<readonly number[]>((left) => left.join());
  /** Memoized results, by the id of a vector. */
  readonly #enabledInputs: (readonly EnabledInput[] | undefined)[] = [];
  readonly #spent: (number | undefined)[][] = [];
  readonly #limits: Limits & Disconnects;
  readonly #proposals: readonly Proposal[];
  readonly #internInput: (input: Input) => number;

  /** `internInput` interns an input. Clients propose `proposals` in order. */
  constructor(
    limits: Limits,
    proposals: readonly Proposal[],
    internInput: (input: Input) => number,
  ) {
    this.#limits = limits;
    this.#proposals = proposals;
    this.#internInput = internInput;
  }

  initial(): number {
    return this.#left.intern(BUDGETS.map((name) => this.#limits[name]));
  }

  leftOf(left: number, budget: Budget): number {
    return this.#left.at(left)[BUDGETS.indexOf(budget)];
  }

  all(left: number): Readonly<Record<Budget, number>> {
    const remaining = (name: Budget): number => this.leftOf(left, name);
    return {
      timeouts: remaining("timeouts"),
      proposals: remaining("proposals"),
      duplicates: remaining("duplicates"),
      crashes: remaining("crashes"),
      beats: remaining("beats"),
      changes: remaining("changes"),
      snapshots: remaining("snapshots"),
      reads: remaining("reads"),
      transfers: remaining("transfers"),
      checks: remaining("checks"),
      unreachable: remaining("unreachable"),
      drops: remaining("drops"),
      corruptions: remaining("corruptions"),
      losses: remaining("losses"),
    };
  }

  /** The budgets after spending one unit of `budget`, or {@linkcode EXHAUSTED}. */
  spend(left: number, budget: Budget): number {
    const position = BUDGETS.indexOf(budget);
    const results = this.#spent[left] ??= [];
    return results[position] ??= this.#decrement(left, position);
  }

  #decrement(left: number, position: number): number {
    const values = [...this.#left.at(left)];
    if (values[position] < UNLIMITED) values[position]--;
    return values[position] < 0 ? EXHAUSTED : this.#left.intern(values);
  }

  /** The inputs that these budgets allow. */
  enabledInputs(left: number): readonly EnabledInput[] {
    return this.#enabledInputs[left] ??= this.#listEnabledInputs(left);
  }

  #listEnabledInputs(left: number): readonly EnabledInput[] {
    const remaining = this.all(left);
    return Array.from(offersWithin(this.#limits, remaining, this.#proposals), ({ budget, input, receivers }) => ({
      input: this.#internInput(input),
      left: this.spend(left, budget),
      leadersOnly: receivers === "leaders",
      read: input.type === "read" ? input.number : 0,
    }));
  }
}
