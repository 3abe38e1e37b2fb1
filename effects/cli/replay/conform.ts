// `conform`: compares recorded etcd-io/raft transitions with the reducer's results.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { checkConformance } from "./check_conformance.ts";
import type { ConformOptions } from "./options.ts";
import { allRecordings, shippedRecordings } from "./recordings.ts";

/**
 * Checks the files, by default all available recordings. Exits 0 on agreement, 1 on a difference and 2 on bad input.
 */
export function conform({ conformance, files, json }: ConformOptions, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    attempt(async (): Promise<readonly string[]> =>
      files.length > 0 ? files : [...await shippedRecordings(), ...await allRecordings(conformance)]
    ),
    TE.flatMap((named) => checkConformance(named, { json }, output)),
  );
}
