// Two nodes serve a long list within the smallest memory budget. They use discovery if their certificates allow it.
import assert from "node:assert/strict";
import { addresses, certificates, raftfold, redis, tlsFlags, until } from "../environment.ts";

const [peer1, resp1, http1, peer2, resp2, http2] = addresses;
const common = (id: number, peer: string) =>
  `--data ${id} --memory-mib 256 --timeout-ms 60000 ${tlsFlags(id)} ` +
  (certificates === "per-node"
    ? `--id ${id} --cluster 1=${peer1},2=${peer2}`
    : `--discover ${peer1},${peer2} --listen ${peer}`);
await using _first = raftfold(`serve ${common(1, peer1)} --resp ${resp1} --http ${http1}`);
await using _second = raftfold(`serve ${common(2, peer2)} --resp ${resp2} --http ${http2}`);
for (const http of [http1, http2]) {
  await until(
    /^200 /,
    () => fetch(`http://${http}/ready`).then(async (ready) => `${ready.status} ${await ready.text()}`),
  );
}
// The length matters only to the memory budget, so the runs with TLS save the time.
const parts = certificates === "none" ? 30 : 1;
const numbers = Array.from({ length: 5_000 }, (_, i) => i).join(" ");
for (let i = 1; i <= parts; i++) assert.equal(await redis(resp1, `RPUSH numbers ${numbers}`), `:${5_000 * i}`);
assert.equal((await redis(resp2, "LRANGE numbers 0 -1")).slice(0, 200).split("\r\n")[0], `*${5_000 * parts}`);
