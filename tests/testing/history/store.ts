// A sequential store, implemented independently of the checker's model.
import type { OperationRequest } from "../../../effects/testing/history/operation.ts";

export class Store {
  readonly #values: Map<string, string>;

  constructor(values: ReadonlyMap<string, string> = new Map()) {
    this.#values = new Map(values);
  }

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  /** Executes a request and returns its output. */
  apply({ op, key, value, expect }: OperationRequest): string | null {
    const before = this.get(key);
    const text = value ?? "";
    switch (op) {
      case "get":
        return before;
      case "put":
        this.#values.set(key, text);
        return null;
      case "append":
        this.#values.set(key, (before ?? "") + text);
        return String(new TextEncoder().encode((before ?? "") + text).length);
      case "cas":
        if (before !== expect) return "0";
        this.#values.set(key, text);
        return "1";
      case "delete":
        return this.#values.delete(key) ? "1" : "0";
      case "incr":
        this.#values.set(key, String(Number(before ?? "0") + Number(value ?? "1")));
        return this.get(key);
    }
  }

  copy(): Store {
    return new Store(this.#values);
  }
}
