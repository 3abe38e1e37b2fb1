// The alarm for certificates that are about to expire.
import { assertEquals, assertMatch } from "@std/assert";
import { memoryStorage, startNode, tcpTransport } from "../../../effects/mod.ts";
import { expiryAlarm } from "../../../effects/runtime/diagnosis/observation.ts";
import { certificateName } from "../../../effects/runtime/transport/tls/certificate.ts";
import { releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { alarmsOf } from "../node/cluster.ts";
import { Counter } from "../node/counter.ts";
import { makeAuthority, makeCertificate } from "../transport/certificates.ts";
import { tempDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

const DAY_MS = 86_400_000;

Deno.test("the expiry alarm spares short-lived certificates until their last tenth", () => {
  const isRaised = (validDays: number, leftDays: number): boolean =>
    expiryAlarm(1, "peer", { path: "a.pem", from: 0, to: validDays * DAY_MS }, (validDays - leftDays) * DAY_MS) !==
      null;
  assertEquals([isRaised(1, 0.3), isRaised(90, 29), isRaised(3_650, 31)], [false, false, false]);
  assertEquals([isRaised(1, 0.05), isRaised(90, 8), isRaised(3_650, 29), isRaised(90, -1)], [true, true, true, true]);
});

releaseTest("a node starts with an expired certificate, and reports it until the file is replaced", async () => {
  const directory = tempDirectory();
  const authority = makeAuthority("test");
  const [listen] = freeAddresses(1);
  const tls = { ca: `${directory}/ca.pem`, cert: `${directory}/node.pem`, key: `${directory}/node.pem` };
  const issue = (notAfter: string): void => {
    const { cert, key } = makeCertificate(authority, [certificateName(1)], { notAfter });
    Deno.writeTextFileSync(tls.cert, `${cert}\n${key}`);
  };
  Deno.writeTextFileSync(tls.ca, authority.pem);
  issue("20210101000000Z");
  const logged: string[] = [];
  const node = await startNode({
    ...{ id: 1, cluster: { 1: listen }, stateMachine: new Counter(), storage: memoryStorage() },
    transport: tcpTransport({ listen, tls, limits: { refreshMs: 100 } }),
    logger: { log: (_level, message) => logged.push(message) },
  });
  const untilAlarms = async (count: number): Promise<void> => {
    await waitFor(`${count} alarms`, () => alarmsOf(node).length === count);
  };
  try {
    await untilAlarms(1);
    assertMatch(logged.join("\n"), /peer TLS certificate expired at 2021-01-01.*node\.pem.*Replace the certificate/);
    issue("20600101000000Z");
    await untilAlarms(0);
    assertEquals(node.status().certificateExpiresAt, Date.parse("2049-12-31T23:59:59Z"), "the CA expires first");
  } finally {
    await node.close();
  }
});
