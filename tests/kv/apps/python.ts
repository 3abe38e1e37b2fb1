// Python's libraries for Redis: `pip install -r tests/kv/apps/requirements.txt`.
import { fileURLToPath } from "node:url";
import { linesOf } from "../../support/lines.ts";
import { run } from "../redis/real_clients.ts";
import type { Library, Limiter, Locker, ValueStore } from "./libraries.ts";
import { spawnProcess } from "../../support/process.ts";

/** Whether the libraries are installed. */
export async function hasPython(): Promise<boolean> {
  const script = "import django, flask_caching, limits, redis";
  return await run("python3", ["-c", script]).then(({ code }) => code === 0, () => false);
}

const valueStore = (name: string): Library<ValueStore> => (port, scope) => {
  const ask = start(name, port, scope);
  return Promise.resolve({ save: (key, value) => ask("save", key, value), load: (key) => ask("load", key) });
};

const limits: Library<Limiter> = (port, scope) => {
  const ask = start("limits", port, scope);
  return Promise.resolve({ allows: async (who) => await ask("allows", who) === true });
};

const redisPy: Library<Locker> = (port, scope) => {
  const ask = start("redis-py", port, scope);
  return Promise.resolve({
    async lock(name, ms) {
      await ask("lock", name, ms);
      return () => ask("unlock");
    },
  });
};

export const valueStores = { "Django": valueStore("Django"), "Flask-Caching": valueStore("Flask-Caching") };
export const lockers = { "redis-py": redisPy };
export const limiters = { limits };

type Ask = (what: string, ...args: readonly (string | number)[]) => Promise<unknown>;

/** Starts a library in its own process, which handles one request at a time. */
function start(name: string, port: number, scope: AsyncDisposableStack): Ask {
  const program = fileURLToPath(new URL("libraries.py", import.meta.url));
  const child = spawnProcess("python3", [program, name, `${port}`], { stdin: "piped", stdout: "piped" });
  const answers = linesOf(child.stdout).getReader();
  const input = child.stdin.getWriter();
  scope.defer(async () => {
    await input.close();
    await child.status;
    await answers.cancel();
  });
  return async (...question) => {
    await input.write(new TextEncoder().encode(`${JSON.stringify(question)}\n`));
    const { value } = await answers.read();
    if (value === undefined) throw new Error(`${name} has ended`);
    const answer = JSON.parse(value);
    if (!Array.isArray(answer)) throw new Error(answer.error);
    return answer[0];
  };
}
