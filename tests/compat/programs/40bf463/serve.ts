// The command lines of the operations guide: a cluster starts, and a node joins it.
import assert from "node:assert/strict";
import { addresses, raftfold, redis, tlsFlags, until } from "../environment.ts";

const [peer1, resp1, http1, peer2, resp2] = addresses;
await using _first = raftfold(
  `serve --id 1 --cluster 1=${peer1} --data 1 --resp ${resp1} --http ${http1} ${tlsFlags(1)}`,
);
await using _second = raftfold(
  `serve --id 2 --cluster 1=${peer1} --join --listen ${peer2} --data 2 --resp ${resp2} ${tlsFlags(2)}`,
);
await until(/^\+OK$/, () => redis(resp1, "SET greeting hello"));
assert.equal(await (await fetch(`http://${http1}/raw/default/greeting`)).text(), "hello");
await until(/^\+PONG$/, () => redis(resp2, "PING"));
await until(/^[^-]/, () => redis(resp1, `RAFT MEMBER ADD 2 ${peer2}`));
await until(/hello$/, () => redis(resp2, "GET greeting"));
