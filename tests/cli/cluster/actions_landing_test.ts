// The commands `members`, `release`, `erase` and `repair`, through the monitors of a service on real ports. Its nodes run on simulated time.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import {
  eraseCommand,
  membersCommand,
  releaseCommand,
  repairCommand,
  statusCommand,
} from "../../../effects/cli/cluster/cluster_commands.ts";
import type { CliCommand } from "../../../effects/cli/command.ts";
import type { Parameters, RawValuesOf } from "../../../effects/cli/parameter.ts";
import type { MonitorOptions } from "../../../effects/mod.ts";
import { Billing, FIRST, SECOND } from "../../runtime/node/releases/billing.ts";
import { makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { inFolder } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { CapturedOutput } from "../captured_output.ts";

const test = testsThatNeed("net", "read", "write", "env");

/** Three nodes that hold their releases. Node 1 has a monitor. */
async function service(monitor: Partial<MonitorOptions>) {
  const [http] = freeAddresses(1);
  const billing = new Billing();
  const inTime = <A>(work: () => Promise<A>): Promise<A> => whileAdvancing(billing.clock, work);
  billing.wait = (promise) => inTime(() => promise); // the monitor opens and closes in real time
  const deploy = async (machine: object, ids: readonly number[]): Promise<void> => {
    for (const id of ids) {
      const options = { release: "manual", ...id === 1 && { monitor: { listen: http, ...monitor } } } as const;
      await billing.start(id, machine as never, options);
      await billing.clock.advance(2_000);
    }
  };
  await deploy(FIRST, [1, 2, 3]);
  return {
    ...{ billing, deploy, http },
    /** The exit code, and then all output. */
    async run<P extends Parameters>(command: CliCommand<P>, flags: RawValuesOf<P> = {}): Promise<string> {
      const output = new CapturedOutput();
      const code = await inTime(() => command.run({ http, ...flags }, output));
      return [code, ...output.lines, ...output.errors].join("\n");
    },
    post: (path: string, headers: Record<string, string>) =>
      inTime(async () => {
        const init = { method: "POST", body: "{}", headers: { "content-type": "application/json", ...headers } };
        const response = await fetch(`http://${http}${path}`, init);
        return `${response.status} ${await response.text()}`;
      }),
    [Symbol.asyncDispose]: () => billing[Symbol.asyncDispose](),
  };
}

test("members lists the members and replaces one, and release ends a hold", async () => {
  await using cluster = await service({ admin: true });
  const { billing, deploy, http, run } = cluster;
  assertEquals(await run(membersCommand), "0\nNode 1 at n1: voter\nNode 2 at n2: voter\nNode 3 at n3: voter");
  assertMatch(await run(releaseCommand), /^0\nVersion 1 of the machine is already in force/);
  await deploy(SECOND, [1, 2]);
  assertMatch(await run(releaseCommand), /^1\nerror: Cannot release at .*until node 3 runs the same release/);
  assertEquals(await run(membersCommand, { remove: ["3"] }), "0\nThe change is complete. Voters: 1, 2.");
  assertStringIncludes(await run(statusCommand, { nodes: [http] }), "Version 2 of the machine is held");
  assertEquals(await billing.send(), 20);
  assertEquals(await run(releaseCommand, { json: true }), '0\n{"previous":1,"version":2}');
  assertEquals(await billing.send(), 40);
  await billing.start(4, SECOND as never, { transport: billing.network.transport("n4:1") });
  assertMatch(await run(membersCommand, { learner: ["4=n4:1"] }), /^0\n.*Voters: 1, 2. Learners: 4.$/);
  assertMatch(await run(membersCommand, { add: ["4=n4:1"] }), /^0\n.*Voters: 1, 2, 4.$/);
  assertMatch(await run(membersCommand, { promote: ["9"] }), /^2\nerror: Cannot change the members at /);
  assertMatch(await run(membersCommand, { add: ["n4:1"] }), /^2\nerror: Cannot use --add: expected an id/);
  assertMatch(await run(membersCommand, { add: ["4=a:1", "4=b:1"] }), /^2\nerror: Node 4 must have one address/);
});

test("erase succeeds only if every member has finished", async () => {
  await using cluster = await service({ admin: true });
  const { billing, run } = cluster;
  assertMatch(await run(eraseCommand), /^0\nEvery member has erased/);
  await billing.wait(billing.node(3).close());
  await billing.clock.advance(5_000);
  assertMatch(await run(eraseCommand), /^1\nNode 3 has not erased the deleted data. It does not answer/);
  assertMatch(await run(eraseCommand, { json: true }), /^1\n{"index":\d+,"unfinished":\[{"member":3,/);
});

test("repair replaces the state of the node that it is sent to", async () => {
  await using cluster = await service({ admin: true });
  const { billing, run } = cluster;
  assertMatch(await run(repairCommand, { from: "1" }), /^2\nerror: Cannot start the repair .*other than node 1/);
  assertEquals(await run(repairCommand, { from: "2", json: true }), '0\n{"id":1,"from":2}');
  assertEquals(await billing.clock.runUntil(() => billing.node(1).status().integrity === undefined, 60_000), true);
  assertMatch(await run(repairCommand, { from: "3" }), /^0\nNode 1 is getting the state of node 3/);
});

test("a monitor changes nothing unless its service allows that", async () => {
  await using cluster = await service({});
  assertMatch(await cluster.run(membersCommand, { remove: ["3"] }), /^2\n.*admin: true/);
  assertMatch(await cluster.run(releaseCommand), /^2\n.*admin: true/);
  assertMatch(await cluster.run(membersCommand), /^0\n.*Node 3 at n3: voter/s);
});

test("a change needs the full token, and TLS if it comes from another machine", async () => {
  await using cluster = await service({ admin: true, token: "full", readToken: "read" });
  const full = { authorization: "Bearer full" };
  for (const path of ["/members", "/release", "/erase", "/repair"]) {
    assertMatch(await cluster.post(path, {}), /^401/);
    assertMatch(await cluster.post(path, { authorization: "Bearer read" }), /^403/);
    assertMatch(await cluster.post(path, { ...full, "x-forwarded-for": "203.0.113.9" }), /^403.*only over TLS/);
    assertMatch(await cluster.post(path, { ...full, origin: "https://shop.example" }), /^403.*Origin/);
  }
  assertMatch(await cluster.post("/release", full), /^200/);
  assertMatch(await cluster.run(releaseCommand), /^2\n.*the token is missing/);
});

test("release works with the token over TLS", () =>
  inFolder(async (folder) => {
    const authority = makeAuthority("test");
    const [tlsCa, tokenFile] = [`${folder}/ca.pem`, `${folder}/token`];
    await Deno.writeTextFile(tlsCa, authority.pem);
    await Deno.writeTextFile(tokenFile, "full");
    const { cert, key } = makeCertificate(authority, ["localhost"]);
    await using cluster = await service({ admin: true, token: "full", tls: { ca: tlsCa, cert, key } });
    await cluster.deploy(SECOND, [1, 2, 3]);
    const http = cluster.http.replace("127.0.0.1", "localhost");
    assertMatch(await cluster.run(releaseCommand, { http, tlsCa, tokenFile }), /^0\n.*from version 1 to version 2/);
  }));
