// A second node joins a lone one by discovery, if the certificates allow it. A read-only token cannot write.
import assert from "node:assert/strict";
import { addresses, certificates, raftfold, redis, tlsFlags, until } from "../environment.ts";

const [peer1, resp1, peer2, resp2] = addresses;
await Deno.writeTextFile("token", "writer\n");
await Deno.writeTextFile("read-token", "reader\n");
const common = (id: number, peer: string) =>
  `--data ${id} --token-file token --read-token-file read-token --listen ${peer} --advertise ${peer} ${tlsFlags(id)} ` +
  (certificates === "per-node" ? `--id ${id} --cluster 1=${peer1},2=${peer2}` : `--discover ${peer1} --expect 1`);
await using _first = raftfold(`serve ${common(1, peer1)} --resp ${resp1}`);
if (certificates !== "per-node") await until(/^\+OK\r\n\+OK$/, () => redis(resp1, "AUTH writer", "SET founded yes"));
await using _second = raftfold(`serve ${common(2, peer2)} --resp ${resp2}`);
await until(/^\+OK\r\n\+OK$/, () => redis(resp1, "AUTH writer", "SET greeting hello"));
await until(/hello$/, () => redis(resp2, "AUTH reader", "GET greeting"));
assert.match(await redis(resp2, "AUTH reader", "SET greeting bye"), /-NOPERM/);
