/** A node that runs on an old copy of its data directory is detected. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { CALM, inWorld, leaderOf, read, write } from "./world.ts";
import { releaseTest } from "../../support/tiers.ts";

releaseTest(
  "a rolled-back node is refused over TCP",
  inWorld(async (world) => {
    const cluster = world.cluster(3);
    const start = (id: string) => world.start({ id, cluster, store: "memory", ...CALM });
    const servers = await Promise.all(["1", "2", "3"].map(start));
    const leader = await leaderOf(servers);
    await write(leader, 0, 5);
    const [follower] = servers.filter((server) => server !== leader);
    const id = `${follower.node.id}`;
    await world.stop(follower);
    const log = `${world.path(id)}/raft`;
    const copy = [...Deno.readDirSync(log)].map(({ name }) => [name, Deno.readFileSync(`${log}/${name}`)] as const);
    const again = await start(id);
    await write(leader, 5, 50);
    await read(again, 50);
    await world.stop(again);
    for (const { name } of Deno.readDirSync(log)) Deno.removeSync(`${log}/${name}`);
    for (const [name, bytes] of copy) Deno.writeFileSync(`${log}/${name}`, bytes);

    const events = leader.node.events()[Symbol.asyncIterator]();
    let next = events.next();
    const old = await start(id);
    while ((await next).value?.type === "RoleChanged") next = events.next();
    const { value: refusal } = await next;
    assert(refusal?.type === "PeerRefused", refusal?.type);
    assertEquals(refusal.peer, old.node.id);
    assertStringIncludes(refusal.message, `The data of node ${id} is older than it was`);
    assertEquals(old.node.status().lead, O.none);
  }),
);
