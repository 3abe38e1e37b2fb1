// The JSON that `diff --json` prints. Fields that do not apply to a result are omitted.
import { describeMessage } from "../../describe/describe.ts";
import { differenceToJson } from "../../describe/difference.ts";
import { isSame, type NodeComparison, type NodeDifference } from "./compare_nodes.ts";
import type { SideNames } from "./pair_recordings.ts";

/** A single node is reported in full, and several nodes as a cluster. */
export function comparisonToJson(names: SideNames, compared: readonly NodeComparison[]): object {
  return compared.length === 1 ? nodeDifferenceToJson(names, compared[0].found) : clusterToJson(names, compared);
}

function nodeDifferenceToJson(recordings: SideNames, found: NodeDifference | null): object {
  return found === null ? { recordings, same: true } : { recordings, same: false, ...detailsToJson(found) };
}

/** The fields of the first difference, plus the result of every node. */
function clusterToJson(recordings: SideNames, compared: readonly NodeComparison[]): object {
  const same = compared.every(isSame);
  const [{ found }] = compared;
  const nodes = compared.map(({ found, names, node, number, only }) => ({
    node,
    recordings: names,
    same: found === null && only === null,
    ...(only === null ? {} : { only }),
    ...(found === null ? {} : { number, ...detailsToJson(found) }),
  }));
  return { recordings, same, ...(found === null ? {} : detailsToJson(found)), nodes };
}

function detailsToJson({ difference: { what, ...rest }, node, run }: NodeDifference): object {
  return {
    node,
    run,
    what,
    step: "step" in rest ? rest.step : null,
    input: "message" in rest ? describeMessage(rest.message) : null,
    differences: "differences" in rest ? rest.differences.map(differenceToJson) : [],
    ...("error" in rest ? { error: rest.error } : {}),
    ...("longer" in rest ? { longer: rest.longer } : {}),
  };
}
