// The maintainers' tools. Each has a task, such as `deno task torture`.
import { runProgram } from "../../effects/cli/program.ts";
import { bypassProxyForLoopback } from "../../effects/cli/proxy.ts";
import { processOutput } from "../../effects/cli/terminal/output.ts";
import { toolCommands } from "./commands/commands.ts";

const TOOLS = {
  name: "tests/tools/main.ts",
  description: "Conformance with etcd-io/raft, fault injection on real processes, and benchmarks.",
  groups: { "Commands:": toolCommands },
};

bypassProxyForLoopback();
Deno.exit(await runProgram(TOOLS, Deno.args, processOutput()));
