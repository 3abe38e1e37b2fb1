// Sets that can be united, in time that is nearly linear in the number of their members.
import { pushTo } from "./push_to.ts";

export class DisjointSets<A> {
  readonly #sets = new Map<A, A[]>();

  constructor(sets: readonly (readonly A[])[]) {
    for (const set of sets) {
      const members = [...set];
      for (const member of members) this.#sets.set(member, members);
    }
  }

  /** In the order of their first members, and each in the order in which the constructor got its members. */
  get all(): readonly (readonly A[])[] {
    const ordered = new Map<readonly A[], A[]>();
    for (const [member, set] of this.#sets) pushTo(ordered, set, member);
    return [...ordered.values()];
  }

  /** Members of one set get the same array, in any order. It is valid until the next call of `unite`. */
  of(member: A): readonly A[] {
    return this.#sets.get(member) ?? [];
  }

  unite(a: A, b: A): void {
    const [smaller, larger] = [a, b].map((one) => this.#sets.get(one) ?? []).sort((x, y) => x.length - y.length);
    for (const member of smaller === larger ? [] : smaller) {
      larger.push(member);
      this.#sets.set(member, larger);
    }
  }
}
