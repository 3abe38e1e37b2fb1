/**
 * `/diagnosis`: this node's recent observations and the findings that follow from them alone. `raftfold doctor`
 * combines the observations of all nodes.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { diagnoseReports } from "../../../runtime/diagnosis/report_evidence.ts";
import { reportOf } from "../../../runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../../runtime/findings/describe_finding.ts";
import { parseQuery } from "../../../runtime/http/query_string.ts";
import { jsonReply } from "../../../runtime/http/reply.ts";
import type { Call, HttpResult } from "../call.ts";

export function getDiagnosis({ query, service }: Call): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => {
      const report = reportOf(service.node);
      const findings = diagnoseReports([report]).map((finding) => ({ text: describeFinding(finding), ...finding }));
      return jsonReply({ findings, ...report });
    }),
  );
}
