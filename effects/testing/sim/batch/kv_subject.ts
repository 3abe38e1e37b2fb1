// RaftKV as the `simulate` command runs it. The seed decides which store and which clients a run uses.
import { loadLua } from "../../../kv/lua/mod.ts";
import { kvHistory } from "../clients/kv_history.ts";
import { toPorcupine } from "../clients/porcupine.ts";
import { type KvApp, kvApp } from "../kv_app.ts";
import type { Plan } from "../plan/plan.ts";
import { STRING_KEYS } from "../redis/history.ts";
import { type KvWorld, RedisWorkload } from "../redis/workload.ts";
import { runPlan } from "../run_plan.ts";
import { type Subject, subjectOf } from "./subject.ts";

/** Every third seed uses a store that survives crashes. */
const DURABLE_SEED_INTERVAL = 3;
/** Every fifth seed uses Redis clients. */
const REDIS_SEED_INTERVAL = 5;

function appOf({ seed }: Plan): KvApp {
  return kvApp({ durable: seed % DURABLE_SEED_INTERVAL === 0 });
}

/** RaftKV with clients that call the node's methods directly. */
const librarySubject = subjectOf(appOf, { toLines: (operations) => toPorcupine(kvHistory(operations)) });

/** RaftKV with Redis clients for every seed. */
export const redisSubject: Subject = {
  async run(plan, recording) {
    await loadLua();
    let clients: RedisWorkload | undefined;
    const workload = (world: KvWorld): RedisWorkload => {
      clients = new RedisWorkload(world);
      return clients;
    };
    const outcome = await runPlan(appOf(plan), plan, recording?.hooks(workload) ?? { workload });
    const history = (): string => {
      const operations = clients?.history.operations ?? [];
      return toPorcupine(operations.filter(({ key }) => STRING_KEYS.includes(key)));
    };
    return { outcome, history };
  },
};

export const subject: Subject = {
  run(plan, recording) {
    // A plan with a lasting fault brings library clients of its own, which cannot share a history with Redis clients.
    const usesRedis = plan.seed % REDIS_SEED_INTERVAL === 0 && !plan.lasting;
    return (usesRedis ? redisSubject : librarySubject).run(plan, recording);
  },
};
