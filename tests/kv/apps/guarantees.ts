// Checks the guarantees that applications rely on, and returns the violations.
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { type Library, LIMIT, type Limiter, type Locker, type ValueStore } from "./libraries.ts";
import { duringOutages, type Step, type Store } from "./outages.ts";

type Libraries<A> = Readonly<Record<string, Library<A>>>;

/** Writes on one node and reads on another. Returns the lost or stale values. */
export async function lostValues(libraries: Libraries<ValueStore>, store: Store): Promise<readonly string[]> {
  await using scope = new AsyncDisposableStack();
  const lost: string[] = [];
  const saved: { readonly key: string; readonly load: ValueStore["load"]; value: number }[] = [];
  const check = async ({ key, load, value }: typeof saved[number], when: string): Promise<void> => {
    const found = await load(key);
    if (!(Number(found) >= value)) lost.push(`${key} was ${value}, and ${when} ${found}`);
  };
  let keys = 0;
  const steps = Object.entries(libraries).map(async ([name, open], i): Promise<Step> => {
    const [writer, reader] = await clients(2, open, i, store, scope);
    const begin = () => ({ key: `${name}:${keys++}`, load: reader.load, value: 0 });
    let current = begin();
    return async () => {
      const next = current.value + 1;
      try {
        await writer.save(current.key, next);
        if (next === 1) saved.push(current);
        current.value = next;
        await check(current, "then");
      } catch (cause) {
        current = begin(); // A failed write may still be applied later, so switch to a new key.
        throw cause;
      }
    };
  });
  await duringOutages(await Promise.all(steps), store);
  for (const one of saved) await check(one, "in the end");
  return lost;
}

/** Contends for a lock with two clients per library, holding it through outages. Returns the overlaps. */
export async function locksHeldTwice(libraries: Libraries<Locker>, store: Store): Promise<readonly string[]> {
  await using scope = new AsyncDisposableStack();
  const twice: string[] = [];
  const ms = 5_000; // The TTL frees a lock whose acquisition was never acknowledged.
  const nobody = { by: "nobody", until: 0 };
  let held = nobody;
  let isOut = false;
  const steps = Object.entries(libraries).map(async ([name, open], i): Promise<readonly Step[]> =>
    (await clients(2, open, i, store, scope)).map(({ lock }, client) => async () => {
      const until = systemClock.now() + ms;
      const release = await lock("lock", ms);
      const by = `${name} ${client}`;
      if (systemClock.now() < held.until) twice.push(`${by} has got the lock of ${held.by}`);
      const mine = held = { by, until };
      do await wait(1, systemClock); while (isOut && systemClock.now() < until);
      if (held === mine) held = nobody;
      await release();
      await wait(100, systemClock); // Gives the polling clients a chance.
    })
  );
  const fail = async (): Promise<void> => {
    isOut = true;
    while (held === nobody) await wait(1, systemClock); // A lock that was just acquired is the most likely to be lost.
    await store.fail();
    isOut = false;
  };
  await duringOutages((await Promise.all(steps)).flat(), { ...store, fail });
  return twice;
}

/** Consumes rate limits with two clients per library. Returns the users that exceeded theirs. */
export async function exceededLimits(libraries: Libraries<Limiter>, store: Store): Promise<readonly string[]> {
  await using scope = new AsyncDisposableStack();
  const allowed = new Map<string, number>();
  const asks: { readonly who: string; readonly limiter: Limiter }[] = [];
  const ask = async ({ limiter, who }: typeof asks[number]): Promise<boolean> => {
    const isAllowed = await limiter.allows(who);
    if (isAllowed) allowed.set(who, (allowed.get(who) ?? 0) + 1);
    return isAllowed;
  };
  const steps = Object.entries(libraries).map(async ([name, open], i): Promise<readonly Step[]> => {
    let person = 0;
    return (await clients(2, open, i, store, scope)).map((limiter) => async () => {
      const one = { who: `${name}:${person}`, limiter };
      if (await ask(one)) return;
      asks.push(one);
      person++;
    });
  });
  await duringOutages((await Promise.all(steps)).flat(), store);
  for (const one of asks) await ask(one); // An exhausted limit must stay exhausted.
  return [...allowed].filter(([, times]) => times > LIMIT).map(([who, times]) => `${who}: ${times} times`);
}

/** Connects `count` clients, each to a different node. */
function clients<A>(
  count: number,
  open: Library<A>,
  first: number,
  { ports }: Store,
  scope: AsyncDisposableStack,
): Promise<readonly A[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => open(ports[(first + i) % ports.length], scope)));
}
