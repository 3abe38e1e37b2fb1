// `repair`: makes one node of a running service replace its state with that of another.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { attempt, type Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type RequestParts, runAction, systemParts } from "./node_request.ts";
import type { RepairOptions } from "./options.ts";

const REPAIR = { what: "start the repair", path: "/repair", result: t.type({ id: t.number, from: t.number }) };

export function repair(
  options: RepairOptions,
  output: Output,
  parts: RequestParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  return attempt(async (): Promise<ExitCode> => {
    const { from, id } = await runAction(options, { ...REPAIR, body: { from: options.from } }, output, parts);
    const text = `Node ${id} is getting the state of node ${from}. \`raftfold status\` shows when it is done.`;
    output.out(options.json ? JSON.stringify({ id, from }) : text);
    return 0;
  });
}
