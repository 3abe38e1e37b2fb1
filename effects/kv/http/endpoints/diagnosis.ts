// `/diagnosis`: this node's recent observations and the findings that follow from them alone. `raftfold doctor`
// combines the observations of all nodes.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { statfsSync } from "node:fs";
import { diagnoseReports } from "../../../runtime/diagnosis/report_evidence.ts";
import { type NodeReport, reportOf } from "../../../runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../../runtime/findings/describe_finding.ts";
import { parseQuery } from "../../../runtime/http/query_string.ts";
import { jsonReply } from "../../../runtime/http/reply.ts";
import type { Call, HttpResult, Service } from "../call.ts";
import { VERSION } from "../../../runtime/version.ts";
import { statusJson } from "./status.ts";

export function getDiagnosis({ query, service }: Call): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => {
      const report = reportJson(service);
      const findings = diagnoseReports([report]).map((finding) => ({ text: describeFinding(finding), ...finding }));
      return jsonReply({ findings, ...report });
    }),
  );
}

/** The node's report, with the `status` that the cluster overview needs. */
export function reportJson(service: Service): NodeReport & { readonly status: object } {
  const status = { ...statusJson(service), release: VERSION, freeDiskBytes: freeBytes(service.dataDir) };
  return { ...reportOf(service.node), status };
}

function freeBytes(directory: string | undefined): number | undefined {
  if (directory === undefined) return undefined;
  try {
    const { bavail, bsize } = statfsSync(directory);
    return bavail * bsize;
  } catch {
    return undefined; // Deno needs --allow-sys=statfs
  }
}
