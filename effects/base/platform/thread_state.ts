// State that every copy of this package in a thread shares. Bundlers and hot reloads load it several times.
import process from "node:process";

/** Returns the thread's value for `name`. Other releases may use it too, so a new form needs a new name. */
export function threadState<A>(name: string, initial: A): A {
  // Unlike `globalThis`, `process` is the same in every `vm` context.
  const key = Symbol.for(`raftfold.${name}`);
  if (!(key in process)) Object.defineProperty(process, key, { value: initial });
  return Reflect.get(process, key);
}
