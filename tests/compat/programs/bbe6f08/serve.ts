// Two initial members with a token and a recording. `backup` reaches them.
import assert from "node:assert/strict";
import { addresses, raftfold, redis, tlsFlags, until } from "../environment.ts";

const [peer1, resp1, http1, peer2, resp2, http2] = addresses;
await Deno.writeTextFile("token", "secret\n");
const common = `--cluster 1=${peer1},2=${peer2} --token-file token --cors https://shop.example`;
await using _first = raftfold(`serve --id 1 ${common} --data 1 --resp ${resp1} --http ${http1} ${tlsFlags(1)}`);
await using _second = raftfold(
  `serve --id 2 ${common} --data 2 --resp ${resp2} --http ${http2} --store memory --record recording ${tlsFlags(2)}`,
);
await until(/^\+OK\r\n\+OK$/, () => redis(resp1, "AUTH secret", "SET greeting hello"));
await until(/hello$/, () => redis(resp2, "AUTH secret", "GET greeting"));
const headers = { authorization: "Bearer secret", origin: "https://shop.example" };
const response = await fetch(`http://${http2}/raw/default/greeting`, { headers });
assert.deepEqual([await response.text(), response.headers.get("access-control-allow-origin")], [
  "hello",
  headers.origin,
]);
assert.equal((await raftfold(`backup monday --http ${http1} --token-file token`).status).code, 0);
assert.match(await Deno.readTextFile("monday"), /greeting/);
