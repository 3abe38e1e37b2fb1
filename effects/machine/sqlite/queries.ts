// Gives each query of a machine a function with its own types.
import type { Either } from "fp-ts/lib/Either.js";
import { chainOf } from "./chain.ts";
import type { AnswerOf, ArgumentOf, NamedQuery } from "./define.ts";

/**
 * Returns a function for each query of a definition, which calls `read` of a node or of a remote client. It takes the query's
 * argument, and then the options of `read`.
 *
 * @category SQLite
 */
export function queriesOf<Queries, Options, Failure>(
  definition: { readonly queries: Queries },
  reader: { read(query: NamedQuery<Queries>, options?: Options): Promise<Either<Failure, unknown>> },
): {
  readonly [Name in keyof Queries]: (
    argument: ArgumentOf<Queries[Name]>,
    options?: Options,
  ) => Promise<Either<Failure, AnswerOf<Queries[Name]>>>;
};
export function queriesOf(definition: object, reader: { read(query: never, options?: unknown): unknown }): object {
  return forEachQuery(definition, (query, options) => reader.read(query as never, options));
}

/** Returns an object with a function for each query. */
export function forEachQuery(definition: object, read: (query: object, options: unknown) => unknown): object {
  const names = Object.keys(chainOf(definition).newest.queries);
  return Object.fromEntries(names.map((name) => [
    name,
    // Without an `undefined` field, the query stays plain JSON.
    (argument: unknown, options: unknown) => read(argument === undefined ? { name } : { name, argument }, options),
  ]));
}
