// Redis libraries in their default configuration, behind minimal interfaces.
import type { Redis } from "ioredis";

/** Keeps sessions or cached values. */
export interface ValueStore {
  save(key: string, value: number): Promise<unknown>;
  load(key: string): Promise<unknown>;
}

/** A distributed lock. */
export interface Locker {
  /** Acquires the lock for at most `ms` milliseconds, and returns a function that releases it. */
  lock(name: string, ms: number): Promise<() => Promise<unknown>>;
}

/** A rate limiter. */
export interface Limiter {
  allows(who: string): Promise<boolean>;
}

/** The number of requests that a `Limiter` allows per user and hour. */
export const LIMIT = 5;

const HOUR_MS = 3_600_000;

/** Connects a library to a loopback port until `scope` ends. */
export type Library<A> = (port: number, scope: AsyncDisposableStack) => Promise<A>;

async function nodeRedis(port: number, scope: AsyncDisposableStack) {
  const { createClient } = await import("redis");
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  client.on("error", () => {}); // The client reconnects by itself.
  await client.connect();
  scope.defer(() => client.close());
  return client;
}

async function ioredis(port: number, scope: AsyncDisposableStack): Promise<Redis> {
  const { Redis } = await import("ioredis");
  const client = new Redis(port);
  client.on("error", () => {}); // The client reconnects by itself.
  scope.defer(async () => void await client.quit());
  return client;
}

const connectRedis: Library<ValueStore> = async (port, scope) => {
  const { RedisStore } = await import("connect-redis");
  const store = new RedisStore({ client: await nodeRedis(port, scope) });
  return {
    save: (id, visits) => store.set(id, { cookie: { originalMaxAge: null }, visits }),
    load: async (id) => (await store.get(id))?.visits,
  };
};

/** Opens a cache. Keyv only emits its errors, so `orThrow` turns them into exceptions. */
async function openKeyv(port: number, scope: AsyncDisposableStack) {
  const { Keyv } = await import("keyv");
  const { default: KeyvRedis } = await import("@keyv/redis");
  const cache = new Keyv(new KeyvRedis(`redis://127.0.0.1:${port}`));
  scope.defer(async () => void await cache.disconnect());
  let failure: unknown;
  cache.on("error", (cause: unknown) => void (failure = cause));
  async function orThrow<A>(work: () => Promise<A>): Promise<A> {
    failure = undefined;
    const result = await work();
    if (failure !== undefined) throw failure;
    return result;
  }
  return { cache, orThrow };
}

const keyv: Library<ValueStore> = async (port, scope) => {
  const { cache, orThrow } = await openKeyv(port, scope);
  return {
    save: (key, value) => orThrow(() => cache.set(key, value, HOUR_MS)),
    load: (key) => orThrow(() => cache.get(key)),
  };
};

const cacheManager: Library<ValueStore> = async (port, scope) => {
  const { createCache } = await import("cache-manager");
  const { cache: store, orThrow } = await openKeyv(port, scope);
  const cache = createCache({ stores: [store as never], ttl: HOUR_MS }); // its types are those of an older Keyv
  return {
    save: (key, value) => orThrow(() => cache.set(key, value)),
    load: (key) => orThrow(() => cache.get(key)),
  };
};

const redlock: Library<Locker> = async (port, scope) => {
  const { default: Redlock } = await import("redlock");
  const locks = new Redlock([await ioredis(port, scope)]);
  return {
    async lock(name, ms) {
      const lock = await locks.lock(name, ms);
      return () => lock.unlock();
    },
  };
};

const rateLimiterFlexible: Library<Limiter> = async (port, scope) => {
  const { RateLimiterRedis } = await import("rate-limiter-flexible");
  const limiter = new RateLimiterRedis({ storeClient: await ioredis(port, scope), points: LIMIT, duration: 3_600 });
  return {
    allows: (who) =>
      limiter.consume(who).then(() => true, (why) => {
        if (why instanceof Error) throw why;
        return false;
      }),
  };
};

export const valueStores = { "connect-redis": connectRedis, keyv, "cache-manager": cacheManager };
export const lockers = { redlock };
export const limiters = { "rate-limiter-flexible": rateLimiterFlexible };
