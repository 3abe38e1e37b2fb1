// RaftKV with the stricter checks of membership changes.
import { subject as raftKv } from "../../../../effects/testing/sim/batch/kv_subject.ts";
import type { Subject } from "../../../../effects/testing/sim/batch/subject.ts";
import { withStrictChanges } from "../strict_changes.ts";

export const subject: Subject = { run: (plan, recording) => raftKv.run(withStrictChanges(plan), recording) };
