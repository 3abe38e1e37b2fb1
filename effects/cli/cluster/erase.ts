// `erase`: removes deleted data from the files of every member of a running cluster.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { attempt, type Problem } from "../../base/problem.ts";
import type { Erasure } from "../../runtime/node/contract/raft_node.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type RequestParts, runAction, systemParts } from "./node_request.ts";
import type { EraseOptions } from "./options.ts";

const ERASE = {
  what: "erase",
  path: "/erase",
  body: {},
  result: t.type({
    index: t.number,
    unfinished: t.array(t.type({ member: t.number, reason: t.string })),
    copies: t.array(t.type({ member: t.number, place: t.string })),
  }),
};

export function erase(
  options: EraseOptions,
  output: Output,
  parts: RequestParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  return attempt(async (): Promise<ExitCode> => {
    const erasure = await runAction(options, ERASE, output, parts);
    output.out(options.json ? JSON.stringify(erasure) : describe(erasure));
    return erasure.unfinished.length === 0 ? 0 : 1;
  });
}

function describe({ copies, unfinished }: Erasure): string {
  return [
    ...unfinished.length === 0 ? ["Every member has erased the deleted data."] : [],
    ...unfinished.map(({ member, reason }) => `Node ${member} has not erased the deleted data. ${reason}`),
    ...copies.map(({ member, place }) => `Node ${member} may still have a copy in ${place}.`),
    "Earlier backups and the disks of former members keep it until you delete them.",
  ].join("\n");
}
