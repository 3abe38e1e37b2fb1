// Performs one sequence of `checkStorage` on a user's storage, and shrinks a sequence that fails. An *operation* is a write or
// a reopening. An *action* stands for one or more operations, and can be removed without making the others invalid.
import { after } from "../../base/clock/clock.ts";
import { partsOf } from "../../base/parts_of.ts";
import { type Action, ACTIONS_PER_SEQUENCE, type Operation } from "./sequences.ts";
import { encodeWrite, type HostStorage } from "./storage.ts";
import { fieldsOf, findDifference, findLostField } from "./compare_stored.ts";

const MAX_SHRINK_ATTEMPTS = 60;
/** An attempt repeats real writes, so a long sequence gets fewer attempts. */
const MAX_SHRINK_ACTIONS = MAX_SHRINK_ATTEMPTS * ACTIONS_PER_SEQUENCE;
export interface Failure {
  /** The operations up to the one that failed. */
  readonly operations: readonly Operation[];
  readonly problem: string;
  readonly cause?: unknown;
}

/** A call of the storage has not finished. Shrinking would wait as long for each attempt. */
class StorageTimeout extends Error {}

type OpenStorage = (isNew: boolean) => HostStorage | Promise<HostStorage>;

interface RunOptions {
  readonly handwritten: boolean;
  readonly timeoutMs: number;
}

/** One sequence of operations on one storage. */
export class StorageRun {
  readonly #open: OpenStorage;
  readonly #options: RunOptions;
  /** The operations that have begun. */
  readonly #done: Operation[] = [];
  #storage: HostStorage | undefined;
  /** The name of the storage's method that was called last. */
  #lastCall = "";

  constructor(open: OpenStorage, options: RunOptions) {
    this.#open = open;
    this.#options = options;
  }

  /** Stops at the first problem. */
  async perform(operations: readonly Operation[]): Promise<Failure | null> {
    try {
      const problem = await this.#findProblem(operations);
      await this.#close();
      return problem === null ? null : { operations: this.#done, problem };
    } catch (cause) {
      const problem = `The call of ${this.#lastCall} failed: ${cause}`;
      await this.#close().catch(() => {}); // The first error is the one to report.
      return { operations: this.#done, problem, cause };
    }
  }

  async #findProblem(operations: readonly Operation[]): Promise<string | null> {
    const leftover = await this.#reopen();
    if (leftover !== null) return `A new storage must be empty, so keep the data of each name apart. ${leftover}`;
    let writeCount = 0;
    for (const operation of operations) {
      this.#done.push(operation);
      if (operation === "reopen") {
        const problem = await this.#reopen();
        if (problem !== null) return problem;
      } else {
        writeCount++;
        const write = encodeWrite(operation, fieldsOf(writeCount));
        await this.#call<unknown>("write", () => this.#storage?.write(write));
      }
    }
    return null;
  }

  /** Resolves with the difference between what the storage returns and what was written, or with null. */
  async #reopen(): Promise<string | null> {
    await this.#close();
    const storage = await this.#call("open", () => this.#open(this.#done.length === 0));
    this.#storage = storage;
    const writes = this.#done.filter((operation) => operation !== "reopen");
    const stored = await this.#call("read", () => storage.read());
    return findDifference(writes, stored) ?? (this.#options.handwritten ? null : findLostField(writes.length, stored));
  }

  async #close(): Promise<void> {
    const storage = this.#storage;
    this.#storage = undefined;
    await this.#call("close", () => storage?.close?.());
  }

  #call<A>(name: string, work: () => A | Promise<A>): Promise<A> {
    this.#lastCall = name;
    return withTimeout(work, this.#options.timeoutMs);
  }
}

async function withTimeout<A>(work: () => A | Promise<A>, ms: number): Promise<A> {
  let cancel = (): void => {};
  const expired = new Promise<never>((_, reject) => {
    const message = `It has not finished within ${ms} ms. If the storage takes a lock, release it in close.`;
    cancel = after(ms, () => reject(new StorageTimeout(message)));
  });
  try {
    return await Promise.race([work(), expired]);
  } finally {
    cancel();
  }
}

type Attempt = (actions: readonly Action[]) => Promise<Failure | null>;

/** Removes and simplifies the actions of a failing sequence, as long as it still fails. */
export class Shrinker {
  readonly #attempt: Attempt;
  /** The simplest failing sequence so far. */
  #actions: readonly Action[];
  #failure: Failure;
  /** The work so far. */
  #attemptCount = 0;
  #actionCount = 0;

  constructor(attempt: Attempt, actions: readonly Action[], failure: Failure) {
    this.#attempt = attempt;
    this.#actions = actions;
    this.#failure = failure;
  }

  async shrink(): Promise<Failure> {
    await this.#keepIfFailing(this.#actions.filter(({ kind }) => kind !== "reopen"));
    const parts = partsOf(this.#actions);
    let part = parts.next();
    while (!part.done && !this.#isOver) part = parts.next(await this.#keepIfFailing(part.value));
    for (let i = 0; i < this.#actions.length; i++) {
      if (this.#actions[i].count > 1) await this.#simplify(i, { count: 1 });
      if (this.#actions[i].variant !== 0) await this.#simplify(i, { variant: 0 });
    }
    return this.#failure;
  }

  get #isOver(): boolean {
    const isOverBudget = this.#attemptCount >= MAX_SHRINK_ATTEMPTS || this.#actionCount > MAX_SHRINK_ACTIONS;
    return isOverBudget || this.#failure.cause instanceof StorageTimeout;
  }

  async #simplify(position: number, fields: Partial<Action>): Promise<void> {
    await this.#keepIfFailing(this.#actions.with(position, { ...this.#actions[position], ...fields }));
  }

  /** Resolves with the candidate if it fails too, and otherwise with null. */
  async #keepIfFailing(candidate: readonly Action[]): Promise<readonly Action[] | null> {
    if (this.#isOver) return null;
    this.#attemptCount++;
    this.#actionCount += candidate.length;
    const failure = await this.#attempt(candidate);
    if (failure === null) return null;
    this.#actions = candidate;
    this.#failure = failure;
    return candidate;
  }
}
