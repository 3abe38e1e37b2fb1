// Mutants of `stateMachineOf` and `checkMachine`.
import type { Mutant } from "../mutant.ts";
import { caughtBy } from "./host.ts";

export const MACHINES: readonly Mutant[] = [
  {
    name: "adapter-shares-replies",
    description: "A reply shows the effects of later commands.",
    file: "effects/host/adapter/state_machine_of.ts",
    find: "[copyData(replica.applyDecoded(",
    replace: "[(replica.applyDecoded(",
    ...caughtBy("later commands change no reply", "adapter/state_machine_of_test.ts"),
  },
  {
    name: "adapter-serves-two-starts",
    description: "A state machine that is started again applies its commands twice.",
    file: "effects/host/adapter/state_machine_of.ts",
    find: "applied = index;",
    replace: "",
    ...caughtBy("a second start on one result", "adapter/state_machine_of_test.ts"),
  },
  {
    name: "check-machine-takes-uncommitted-entries",
    description: "A log's uncommitted entries count as commands.",
    file: "effects/replay/message_log/committed_histories.ts",
    find: "Math.min(commit, log.lastIndex)",
    replace: "log.lastIndex",
    ...caughtBy("checkMachine skips an entry", "machine/logs_landing_test.ts"),
  },
  {
    name: "check-machine-stops-at-the-next-snapshot",
    description: "A late effect of a field that a recorded snapshot lacks is missed.",
    file: "effects/host/machine/recorded.ts",
    find: "i % stride === 0",
    replace: "false",
    ...caughtBy("a hidden new field fails", "machine/releases_landing_test.ts"),
  },
];
