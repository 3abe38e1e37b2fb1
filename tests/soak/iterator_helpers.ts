// RaftKV needs Node 22, but the soak also runs in Node 20. This adds the iterator methods that blocking pops use.
const prototype = Object.getPrototypeOf(Object.getPrototypeOf([].values()));

prototype.find ??= function <A>(this: Iterable<A>, predicate: (item: A) => boolean): A | undefined {
  return [...this].find(predicate);
};

prototype.take ??= function <A>(this: Iterable<A>, count: number): readonly A[] {
  return [...this].slice(0, count);
};
