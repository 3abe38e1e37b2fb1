// Holds a command back until value_format.ts has decided how to write it. Later commands wait too, to keep their order.
import { E } from "../../../core/fp_ts.ts";
import { copyData } from "../../machine/values/copy.ts";
import type { RunningHost } from "./api.ts";
import type { Driver } from "./driver.ts";
import { failure } from "./failures.ts";
import type { Procedure, Requests, Submit } from "./requests.ts";
import type { Settings } from "./settings.ts";

type Propose = RunningHost<unknown, unknown, unknown>["propose"];

export function proposerOf(settings: Settings, driver: Driver, requests: Requests, submit: Submit<unknown>): Propose {
  const { format } = driver;
  const propose: Propose = (command, options) => submit(options, () => format.encode(command));
  const waitForFormat = requests.submitter<void>(function* (): Procedure<void> {
    // Without `forward`, a follower refuses the command at once.
    while (!format.isDecided && (settings.forward || driver.node.role === "leader")) yield "format decided";
    return format.isDecided ? E.right(undefined) : failure("NotLeader");
  });
  let held = 0;
  const proposeLater: Propose = async (command, options) => {
    const copy = copyData(command);
    const { ticks } = requests;
    held++;
    const waited = await waitForFormat(options);
    held--;
    if (E.isLeft(waited)) return waited;
    if (options?.timeoutMs === undefined) return await propose(copy, options);
    const timeoutMs = Math.max(0, options.timeoutMs - (requests.ticks - ticks) * settings.tickMs);
    return await propose(copy, { signal: options.signal, timeoutMs });
  };
  return (command, options) => {
    const mustWait = held > 0 || (!format.isDecided && driver.replica.dependsOnFormat(command));
    return (mustWait ? proposeLater : propose)(command, options);
  };
}
