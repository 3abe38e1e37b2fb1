/** Socket.IO's servers on RaftKV, while its leader is killed and started again. */
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { duringOutages, withRaftKv } from "./outages.ts";

releaseTest("Socket.IO servers reach each other after a failover", () =>
  withRaftKv(async (store) => {
    await using scope = new AsyncDisposableStack();
    scope.defer(() => wait(2_000, systemClock)); // Closed ioredis clients leave timers of up to a second.
    // The adapter does not catch the error of a PUBLISH that is in flight when the leader dies.
    const ignoreFailedPublish = (event: PromiseRejectionEvent): void => {
      if (event.reason?.command?.name === "publish") event.preventDefault();
    };
    addEventListener("unhandledrejection", ignoreFailedPublish);
    scope.defer(() => removeEventListener("unhandledrejection", ignoreFailedPublish));
    const servers = await Promise.all([1, 2, 3].map(() => start(store.ports, scope)));
    await waitFor("a count of three servers", async () => await servers[0].count() === 3);
    const steps = servers.map((server, from) => {
      let said = 0;
      return async () => {
        const message = `${from}: ${++said}`;
        // A subscriber misses the messages published while it reconnects.
        while (servers.some(({ heard }) => heard !== server.heard && !heard.has(message))) {
          server.emit(message);
          await wait(10, systemClock);
        }
      };
    });
    await duringOutages(steps, store);
  }));

/** Starts a server that knows all nodes, until the end of `scope`. */
async function start(ports: readonly number[], scope: AsyncDisposableStack) {
  const { Cluster } = await import("ioredis");
  const { Server } = await import("socket.io");
  const { createAdapter } = await import("@socket.io/redis-adapter");
  const connect = () => {
    const nodes = ports.map((port) => ({ host: "127.0.0.1", port }));
    const client = new Cluster(nodes, { slotsRefreshInterval: 1_000 }); // otherwise it forgets nodes that fail
    client.on("error", () => {}); // it connects again by itself
    scope.defer(() => client.quit().then(() => {}, () => client.disconnect())); // some of its connections may be gone
    return client;
  };
  const server = new Server({ adapter: createAdapter(connect(), connect()) });
  scope.defer(async () => void await server.of("/").adapter.close()); // it has no HTTP server to close
  const heard = new Set<string>();
  server.on("news", (message: string) => void heard.add(message));
  return {
    heard,
    count: () => server.of("/").adapter.serverCount(),
    emit: (message: string) => void server.serverSideEmit("news", message),
  };
}
