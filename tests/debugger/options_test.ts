// The functions of /debugger and /log, and `createCluster`, refuse a misspelled or mistyped option.
import { assertRejects } from "@std/assert";
import { createCluster } from "../../effects/checks/cluster/test_cluster.ts";
import { initialEvidence, recordLog } from "../../effects/logs/public.ts";
import * as debug from "../../effects/debugger/public.ts";

Deno.test("a function of the debugger or of message logs names an invalid option before it reads its input", async () => {
  const unread = undefined as never;
  const functions: readonly (readonly [string, (more: object) => unknown])[] = [
    ["verify", (more) => debug.buildTimeline(unread, more)],
    ["verify", (more) => debug.openTimeline(unread, more)],
    ["maxSteps", (more) => debug.forkTimeline(unread, { at: 1 }, more)],
    ["drop", (more) => debug.forkTimeline(unread, { at: 1, ...more })],
    ["drop", (more) => debug.forkRun(unread, { at: 1, ...more })],
    ["simplify", (more) => debug.shrink(unread, unread, more)],
    ["from", (more) => debug.sequenceDiagram(unread, more)],
    ["describe", (more) => debug.explainIndex(unread, 1, more)],
    ["describe", (more) => debug.explainStep(unread, 1, more)],
    ["complete", (more) => initialEvidence(more)],
    ["numbered", (more) => recordLog(more)],
    ["latency", (more) => createCluster(3, more)],
  ];
  for (const [name, call] of functions) {
    await assertRejects(async () => await call({ [`${name}x`]: 1 }), TypeError, `Did you mean \`${name}\`?`);
    await assertRejects(async () => await call({ [name]: "false" }), TypeError, `\`${name}\` must be`);
  }
});
