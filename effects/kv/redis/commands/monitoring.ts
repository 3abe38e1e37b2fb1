// The commands that exporters and GUIs send when they connect. They report the truth: there is one user and no module,
// and the slow log and the latency monitor are disabled, as `CONFIG GET` also says.
import { list, map, OK, type RespReply, text, ZERO } from "../../engine/reply.ts";
import { answer } from "../action.ts";
import type { CommandSpec } from "../context.ts";
import { container } from "./container.ts";

const NONE = list([]);

export const MONITORING_COMMANDS: readonly CommandSpec[] = [
  withReplies("acl", "6.0.0", "Shows the only user", {
    whoami: [2, "Returns default", text("default")],
    users: [2, "Returns only default", list([text("default")])],
  }),
  withReplies("module", "4.0.0", "Shows that no module is loaded", { list: [2, "Returns no module", NONE] }),
  withReplies("slowlog", "2.2.12", "Shows the slow log, which is disabled", {
    get: [-2, "Returns no entry", NONE],
    len: [2, "Returns 0", ZERO],
    reset: [2, "Has no effect", OK],
  }),
  withReplies("latency", "2.8.13", "Shows the latency monitor, which is disabled", {
    latest: [2, "Returns no event", NONE],
    history: [-3, "Returns no sample", NONE],
    histogram: [-2, "Returns no histogram", map([])],
    reset: [-2, "Has no effect", ZERO],
  }),
];

function withReplies(
  name: string,
  since: string,
  summary: string,
  subcommands: Readonly<Record<string, readonly [arity: number, summary: string, reply: RespReply]>>,
): CommandSpec {
  const shared = { since, group: "server", complexity: "O(1)", flags: ["noscript", "loading", "stale"] } as const;
  return container(
    { name, summary, since, group: "server" },
    Object.entries(subcommands).map(([name, [arity, summary, reply]]) => ({
      ...{ ...shared, name, arity, summary },
      interpret: () => answer(reply),
    })),
  );
}
