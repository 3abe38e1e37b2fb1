// A seeded workload whose final state must be identical on every replica, in every runtime.
import type { KvCommand } from "../../../effects/kv/machine/command.ts";
import { KEYED_COMMANDS, RandomRequests } from "./random_requests.ts";
import { callOf } from "./replica.ts";

/** Stores everything that could depend on the runtime or on earlier scripts. */
const SCRIPT = `
  local x, t = math.random() * 20, { [{}] = 1, [type] = 2, a = 3, b = 4 }
  for _, name in ipairs{'exp', 'log', 'log10', 'sin', 'cos', 'tan', 'atan', 'sinh', 'cosh', 'tanh'} do
    redis.call('rpush', 'results', math[name](x))
  end
  for key in pairs(t) do redis.call('rpush', 'results', tostring(key)) end
  redis.call('xadd', 'events', '*', x ^ 1.7, struct.pack('d', 0 / 0), 'time', redis.call('time')[2])`;

/** The commands at each timestamp. */
export function workload(seed: number, rounds: number): KvCommand[][] {
  const requests = new RandomRequests(seed);
  const commands = KEYED_COMMANDS.filter(({ name }) => !name.startsWith("flush"));
  return Array.from({ length: rounds }, (_, round) => {
    const command = requests.pick(commands);
    const filler = requests.filler(command);
    return [
      filler,
      requests.request(command),
      ["pexpire", round % 5 === 0 ? filler[1] : "large", 35],
      round % 9 === 0 ? ["sadd", "large", ...Array(200).keys()] : ["watch", filler[1]],
      round % 9 === 5 ? ["del", "large"] : ["eval", SCRIPT, 0],
    ].map((words) => ({ type: "Run", cf: "default", calls: [callOf(words)] }));
  });
}
