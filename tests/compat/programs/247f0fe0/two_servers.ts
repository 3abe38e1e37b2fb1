// two-servers.md with real certificates and volumes. The other claims of 0.5.0 are in manual/247f0fe0.
import assert from "node:assert/strict";
import { replicate } from "@raftfold/raftfold";
import { addresses, certificates, raftfold, timeoutMs, tlsFlags, tlsOf, until } from "../environment.ts";

const cluster = addresses.slice(0, 3);

// A per-node certificate names an id. Otherwise the machines number themselves.
const hasIds = certificates === "per-node";
const place = hasIds ? "--id 3" : `--address ${cluster[2]}`;
await using tie = raftfold(
  `tie-breaker ${place} --cluster ${cluster} --data tie --monitor ${addresses[3]} ${tlsFlags(3)}`,
);

const servers = await Promise.all([1, 2].map((id) =>
  replicate(
    { ...hasIds ? { id } : { address: cluster[id - 1] }, cluster, tls: tlsOf(id), requestTimeoutMs: timeoutMs },
    (ids: readonly number[], id: number) => ids.includes(id) ? ids : [...ids, id],
    [],
    (_signal, _fence, store) => store.dispatch(id),
  )
));
await until(/"ready":true/, async () => (await fetch(`http://${addresses[3]}/ready`)).text());
await until(/\d/, async () => `${await servers[0].read()}`);

const [first] = servers[0].state;
await servers[first - 1].close();
const survivor = servers[2 - first];
await until(new RegExp(`^${first},${3 - first}$`), async () => `${await survivor.read()}`);

tie.kill("SIGTERM");
assert.equal((await tie.status).code, 0);
await survivor.close();
