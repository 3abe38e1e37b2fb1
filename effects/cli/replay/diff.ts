// The `diff` command: finds the first step at which two recordings, or two reducer versions, diverge.
import { BadInput } from "../../base/input/bad_input.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { openInput } from "./input.ts";
import { loadReducer } from "./load_module.ts";
import type { DiffOptions } from "./options.ts";
import { compareNodes, isSame } from "./compare_nodes.ts";
import type { SideNames } from "./pair_recordings.ts";
import { describeComparison } from "./diff_text.ts";
import { comparisonToJson } from "./diff_json.ts";

/** Runs `diff`. Exits with 1 if there is a difference, and with 2 if the input is unreadable. */
export async function diff(options: DiffOptions, output: Output): Promise<ExitCode> {
  const { files: [first, second, ...more], run, with: reducerPath } = options;
  const hasOneOtherSide = (reducerPath === undefined) !== (second === undefined);
  if (more.length > 0 || !hasOneOtherSide) {
    throw new BadInput("Pass two recordings, or one recording and another reducer version with --with.");
  }
  const reducer = reducerPath === undefined ? null : await loadReducer(reducerPath);
  const input = await openInput([first], output, { run });
  const other = reducer ?? await openInput([second], output, { run });
  const names: SideNames = [first, reducerPath ?? second];
  const compared = await compareNodes(names, input, other, output);
  const lines = options.json
    ? [JSON.stringify(comparisonToJson(names, compared))]
    : describeComparison(names, compared);
  for (const line of lines) output.out(line);
  return compared.every(isSame) ? 0 : 1;
}
