import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { proposal } from "../../../../core/entry.ts";
import { encodeRequest } from "../../../../effects/runtime/node/peers/peer_codec.ts";
import { decodeResponse } from "../../../../effects/runtime/node/peers/response_codec.ts";
import { SUPPORTED_VERSION } from "../../../../effects/runtime/node/state/cluster_versions.ts";
import { jsonCodec } from "../../../../effects/machine/json_codec.ts";
import type { Profile } from "../../../../core/forming/handshake.ts";
import { systemRandom } from "../../../../effects/base/random/random.ts";
import { encodeEnvelope } from "../../../../effects/runtime/session/envelope.ts";
import { right } from "../../../support/either.ts";
import { Cluster } from "../cluster.ts";

Deno.test("a forwarded proposal from another term is rejected", async () => {
  const cluster = await Cluster.started(1);
  const leader = await cluster.leader();
  const { address, cluster: name, clusterId = null, term } = leader.status();
  // A hand-written peer, so that the test can send a delayed request.
  const local = { cluster: name, id: 2, incarnation: "00000000000000aa", address: O.none, clock: cluster.clock };
  const profile: Profile = {
    ...{ version: SUPPORTED_VERSION, appVersion: 0, lineage: { id: clusterId, origin: "", epoch: 0 } },
    ...{ identifiedAt: 0, applied: 0, isEmpty: true, isRecorded: false, rolledBack: false },
    ...{ starts: 1, startTokens: [], refusedToken: null, recipientRemoved: false },
    ...{ foundedAt: 0, term: 0, cluster: name },
  };
  const handler = {
    admit: () => E.right(undefined),
    receive: () => {},
    request: () => Promise.reject(new Error("nobody asks")),
    offerSnapshot: () => E.left("not now"),
    snapshotReceived: () => {},
    unreachable: () => {},
  };
  const opening = cluster.network.transport("node-2").open(
    { ...local, profile: () => JSON.stringify(profile), random: systemRandom, logger: { log: () => {} } },
    handler,
  );
  const peer = right(await cluster.waitFor(opening));
  peer.setPeers(new Map([[1, address]]));
  const data = encodeEnvelope({ type: "Plain", command: jsonCodec(t.number).encode(7) });
  const ask = async (counter: number, inTerm: number) => {
    const request = encodeRequest({ run: "r", counter }, {
      type: "Propose",
      term: inTerm,
      proposals: [proposal(data)],
    });
    const answer = await cluster.waitFor(peer.request(1, request, new AbortController().signal));
    return O.isSome(answer) ? decodeResponse("Propose", answer.value) : answer;
  };
  assertEquals(await ask(1, term - 1), E.right(E.left("SteppedDown")));
  assertEquals(cluster.counter(1).added, []);
  assertEquals(await ask(2, term), E.right(E.right({ index: 3, term })));
  await cluster.clock.advance(100);
  assertEquals(cluster.counter(1).added, [7]);
  await cluster.waitFor(peer.close());
  await cluster.close();
});
