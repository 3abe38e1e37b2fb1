// The functions of fp-ts, for `core/` and the small shell. fp-ts is a CommonJS package, and a bundler copies all exports of
// such a module for each file that imports it. One shared import spares a bundled host about 90 copies as it loads.
export * as E from "fp-ts/lib/Either.js";
export { pipe } from "fp-ts/lib/function.js";
export * as O from "fp-ts/lib/Option.js";
