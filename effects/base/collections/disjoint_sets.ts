// A union-find structure. Each member points at the array of its set, and uniting two sets moves the smaller into the
// larger, so all unions together take O(n log n).
import { pushTo } from "./push_to.ts";

export class DisjointSets<A> {
  /** The set of each member. */
  readonly #sets = new Map<A, A[]>();

  constructor(sets: readonly (readonly A[])[]) {
    for (const set of sets) {
      const members = [...set];
      for (const member of members) this.#sets.set(member, members);
    }
  }

  /** All sets. Sets and members are in the order in which the constructor got the members. */
  get all(): readonly (readonly A[])[] {
    const ordered = new Map<readonly A[], A[]>();
    for (const [member, set] of this.#sets) pushTo(ordered, set, member);
    return [...ordered.values()];
  }

  /** The set of `member`. Two members are in one set if they get the same array. It is valid until the next `unite`. */
  of(member: A): readonly A[] {
    return this.#sets.get(member) ?? [];
  }

  unite(a: A, b: A): void {
    const first = this.#sets.get(a) ?? [];
    const second = this.#sets.get(b) ?? [];
    if (first === second) return;
    const [smaller, larger] = first.length <= second.length ? [first, second] : [second, first];
    for (const member of smaller) {
      larger.push(member);
      this.#sets.set(member, larger);
    }
  }
}
