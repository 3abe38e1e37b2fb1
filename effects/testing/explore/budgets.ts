// Limits how often each kind of event may happen on one path of the search, and lists the inputs that are still allowed.
//
// Every state holds the remaining count of each budget (`BUDGETS`), such as one more crash and no more proposals. Few such
// vectors exist, so they are interned, and a state stores only the id of its vector.
import type { Proposal } from "../../../core/entry.ts";
import { type Budget, BUDGETS, type Disconnects, hasDisconnects, type Limits, UNLIMITED } from "./bounds.ts";
import type { Input } from "./input.ts";
import { Interner } from "./tables.ts";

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

/** Configuration changes are numbered after this, so that their tickets differ from those of proposals. */
const CHANGE_TICKET_BASE = 100;
/** Interns vectors of remaining budgets. A parameter named `left` is the id of such a vector. */
export class Budgets {
  readonly #left = new Interner<readonly number[]>((left) => left.join());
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
    const known = (this.#spent[left] ??= [])[BUDGETS.indexOf(budget)];
    if (known !== undefined) return known;
    const values = [...this.#left.at(left)];
    const position = BUDGETS.indexOf(budget);
    if (values[position] < UNLIMITED) values[position]--;
    const after = values[position] < 0 ? EXHAUSTED : this.#left.intern(values);
    this.#spent[left][position] = after;
    return after;
  }

  /** The inputs that these budgets allow. */
  enabledInputs(left: number): readonly EnabledInput[] {
    return this.#enabledInputs[left] ??= this.#listEnabledInputs(left);
  }

  #listEnabledInputs(left: number): readonly EnabledInput[] {
    const limits = this.#limits;
    const enabled: EnabledInput[] = [];
    const offer = (budget: Budget, input: Input, receivers: "leaders" | "all"): void => {
      const read = input.type === "read" ? input.number : 0;
      const leadersOnly = receivers === "leaders";
      enabled.push({ input: this.#internInput(input), left: this.spend(left, budget), leadersOnly, read });
    };
    const has = (budget: Budget): boolean => this.leftOf(left, budget) > 0;
    const nextNumber = (budget: Budget): number => limits[budget] - this.leftOf(left, budget) + 1;
    const ids = Array.from({ length: limits.nodes + limits.spares }, (_, i) => i + 1);

    // Requests of clients and operators.
    const contacted = limits.forwarding ? "all" : "leaders";
    if (has("proposals")) {
      const number = nextNumber("proposals");
      offer("proposals", { type: "propose", number, proposal: this.#proposals[number - 1] }, contacted);
    }
    if (has("changes")) {
      const number = CHANGE_TICKET_BASE + nextNumber("changes");
      for (const change of limits.alphabet) offer("changes", { type: "change", number, change }, contacted);
    }
    if (has("reads")) offer("reads", { type: "read", number: nextNumber("reads") }, contacted);
    if (has("transfers")) {
      for (const to of ids) offer("transfers", { type: "transfer", to }, contacted);
    }

    // Reports of the transport.
    if (has("unreachable") && hasDisconnects(limits)) {
      // A reset that both ends see changes two hosts, so `StateSpace` offers it.
      if (limits.disconnects === "unseen") offer("unreachable", { type: "closed" }, "all");
      offer("unreachable", { type: "promiseKind" }, "leaders");
    } else if (has("unreachable") && limits.fastFailover) {
      offer("unreachable", { type: "closed" }, "all");
      offer("unreachable", { type: "leaseUse" }, "leaders");
    } else if (has("unreachable")) {
      for (const peer of ids) offer("unreachable", { type: "unreachable", peer }, "leaders");
    }

    // Timers, storage and faults.
    if (has("beats")) offer("beats", { type: "beat" }, "leaders");
    if (has("checks")) offer("checks", { type: "checkQuorum" }, "leaders");
    if (has("snapshots")) offer("snapshots", { type: "snapshot" }, "all");
    if (has("crashes")) offer("crashes", { type: "crash" }, "all");
    if (has("corruptions")) offer("corruptions", { type: "corrupt" }, "all");
    if (has("losses")) offer("losses", { type: "lose" }, "all");
    return enabled;
  }
}
