// The options and help of `status`.
import { type CliCommand, command } from "../command.ts";
import { text } from "../option_parsers.ts";
import { argumentList, json, optional } from "../parameter.ts";
import { tlsOptions } from "./tls_options.ts";

const statusOptions = {
  nodes: argumentList(
    "[host:port...]",
    "HTTP addresses or URLs of nodes, tried in order (default: the local cluster of start)",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  ...tlsOptions,
  json,
};

export const statusCommand: CliCommand<typeof statusOptions> = command({
  name: "status",
  summary: "show the health and members of a running cluster",
  description:
    "Shows ongoing problems, how many more failures the cluster tolerates, and each member's role, version, lag, " +
    "last contact, clock offset and free disk. For the same in a browser, open any node's HTTP address.\n\n" +
    "Exit codes: 0 healthy, 1 degraded or unavailable, 2 usage error or no node answered.",
  examples: [
    "deno run -A effects/cli.ts status",
    "deno run -A effects/cli.ts status db1:8080 db2:8080 --token-file token --json",
  ],
  parameters: statusOptions,
  load: async () => (await import("./status.ts")).status,
});
