// The calls that await a reply from the worker of a database. It replies in the order of the requests.
import { StoreFailure } from "../store_failure.ts";

export class WorkerCalls {
  /** Once it is set, every call rejects. */
  failure: StoreFailure | null = null;
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = [];

  get isBusy(): boolean {
    return this.#pending.length > 0;
  }

  /** `post` sends the request. */
  add<Result>(post: () => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.failure !== null) throw this.failure;
      post();
      this.#pending.push({ resolve, reject });
    });
  }

  resolveNext(result: unknown): void {
    this.#pending.shift()?.resolve(result);
  }

  rejectNext(error: Error): void {
    this.#pending.shift()?.reject(error);
  }

  failAll(message: string): void {
    this.failure ??= new StoreFailure(message);
    for (const { reject } of this.#pending.splice(0)) reject(this.failure);
  }
}
