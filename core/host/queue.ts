// An immutable first-in, first-out queue. Adding and removing an item take amortized constant time, whereas copying an
// array for each item would make a burst quadratic.

export interface Queue<A> {
  /** The oldest items, oldest first. It is null only if the queue is empty. */
  readonly front: List<A>;
  /** The other items, newest first. */
  readonly back: List<A>;
}

type List<A> = { readonly item: A; readonly rest: List<A> } | null;

export const EMPTY: Queue<never> = { front: null, back: null };

export function fromArray<A>(items: readonly A[]): Queue<A> {
  return { front: items.reduceRight<List<A>>((rest, item) => ({ item, rest }), null), back: null };
}

export function toArray<A>({ back, front }: Queue<A>): readonly A[] {
  return [...itemsOf(front), ...itemsOf(back).reverse()];
}

export function first<A>({ front }: Queue<A>): A | undefined {
  return front?.item;
}

export function append<A>({ back, front }: Queue<A>, item: A): Queue<A> {
  return front === null ? fromArray([item]) : { front, back: { item, rest: back } };
}

export function prepend<A>({ back, front }: Queue<A>, item: A): Queue<A> {
  return { front: { item, rest: front }, back };
}

export function withoutFirst<A>({ back, front }: Queue<A>): Queue<A> {
  return front?.rest ? { front: front.rest, back } : fromArray(itemsOf(back).reverse());
}

function itemsOf<A>(list: List<A>): A[] {
  const items: A[] = [];
  for (let link = list; link !== null; link = link.rest) items.push(link.item);
  return items;
}
