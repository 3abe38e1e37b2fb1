// The column family of a request.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type HttpProblem, problem } from "../../runtime/http/http_problem.ts";
import { COLUMN_FAMILIES, type ColumnFamily } from "../store/pair.ts";

/** Parses a column family name. */
export function familyOf(name: string): Either<HttpProblem, ColumnFamily> {
  const family = COLUMN_FAMILIES.find((family) => family === name);
  return family === undefined ? E.left(UNKNOWN_FAMILY) : E.right(family);
}

const UNKNOWN_FAMILY = problem(
  404,
  "UnknownFamily",
  `Unknown column family. It must be one of ${COLUMN_FAMILIES.join(", ")}.`,
  {
    families: COLUMN_FAMILIES,
  },
);
