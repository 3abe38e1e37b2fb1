// `members`: lists the members of a running cluster, or changes them.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, type Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type RequestParts, runAction, systemParts } from "./node_request.ts";
import type { MembersOptions } from "./options.ts";

const Ids = t.array(t.number);
const Changed = t.type({ configuration: t.type({ voters: Ids, learners: Ids }) });
const Listed = t.type({
  members: t.array(
    t.type({ id: t.number, address: t.union([t.string, t.null]), part: t.string, connected: t.boolean }),
  ),
});

export function members(
  options: MembersOptions,
  output: Output,
  parts: RequestParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  const { add, force, json, learner, promote, remove } = options;
  return attempt(async (): Promise<ExitCode> => {
    if ([add, learner, promote, remove].every(({ length }) => length === 0)) {
      if (force) throw new BadInput("--force needs --add, --learner, --promote or --remove.");
      const action = { what: "list the members", path: "/members", result: Listed };
      const listed = await runAction(options, action, output, parts);
      output.out(json ? JSON.stringify(listed) : describeMembers(listed));
      return 0;
    }
    const ids = [...add, ...learner].map(([id]) => id);
    const repeated = ids.find((id, i) => ids.indexOf(id) < i);
    if (repeated !== undefined) throw new BadInput(`Node ${repeated} must have one address, but is listed twice.`);
    const action = {
      what: "change the members",
      path: force ? "/members?force=true" : "/members",
      body: { add: Object.fromEntries(add), learners: Object.fromEntries(learner), promote, remove },
      result: Changed,
    };
    const changed = await runAction(options, action, output, parts);
    output.out(json ? JSON.stringify(changed) : describeChange(changed));
    return 0;
  });
}

function describeMembers({ members }: t.TypeOf<typeof Listed>): string {
  return members.map(({ address, connected, id, part }) =>
    `Node ${id} at ${address ?? "an unknown address"}: ${part}${connected ? "" : ", not connected"}`
  ).join("\n");
}

function describeChange({ configuration: { learners, voters } }: t.TypeOf<typeof Changed>): string {
  const ofLearners = learners.length === 0 ? "" : ` Learners: ${learners.join(", ")}.`;
  return `The change is complete. Voters: ${voters.join(", ")}.${ofLearners}`;
}
