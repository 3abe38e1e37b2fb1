// `release`: switches a running cluster to the version of its machine that `release: "manual"` holds back.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as t from "io-ts";
import { attempt, type Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type RequestParts, runAction, systemParts } from "./node_request.ts";
import type { ReleaseOptions } from "./options.ts";

const RELEASE = {
  what: "release",
  path: "/release",
  body: {},
  result: t.type({ previous: t.number, version: t.number }),
};

export function release(
  options: ReleaseOptions,
  output: Output,
  parts: RequestParts = systemParts(options),
): TaskEither<Problem, ExitCode> {
  return attempt(async (): Promise<ExitCode> => {
    const { previous, version } = await runAction(options, RELEASE, output, parts);
    const text = previous === version
      ? `Version ${version} of the machine is already in force, and no member has a newer one.`
      : `The cluster has switched from version ${previous} to version ${version} of its machine.`;
    output.out(options.json ? JSON.stringify({ previous, version }) : text);
    return 0;
  });
}
