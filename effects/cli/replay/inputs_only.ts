// Checks that a recording consists of messages alone.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, describePlace, type Problem } from "../../runtime/problem.ts";

/** Rejects runs whose state was set directly, as etcd's tests do, because forks and exports can only repeat inputs. */
export function checkInputs(recordings: readonly OpenRecording[]): TaskEither<Problem, void> {
  return pipe(
    recordings,
    TE.traverseSeqArray(({ name, records, sequenced }) =>
      attempt(async () => {
        if (!sequenced) return;
        for await (const some of records()) {
          for (const { place, record } of some) {
            if (record.type !== "Gap" || record.steps > 0) continue;
            const why = `the state was set directly after step ${record.before}, which no message can repeat`;
            throw new BadInput(
              `${describePlace(place)}: ${why}. Export the run as JSON Lines, and use only ${name}.`,
            );
          }
        }
      })
    ),
    TE.map(() => undefined),
  );
}
