import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { X509Certificate } from "node:crypto";
import { isSignedBy } from "../../../effects/runtime/transport/tls/certificate.ts";
import { isGranted } from "../../support/permissions.ts";
import { type Authority, type Certificate, makeAuthority, makeCertificate } from "./certificates.ts";
import { type Folder, makeFolder, tlsWorld } from "./tls_world.ts";
import { isConnected, start, startCluster, stop } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { afterEach, beforeEach, describe, it } from "../../support/bdd.ts";

const NAMES = ["node-1.raftfold", "node-2.raftfold"];

describe("certificate forms", { ignore: !isGranted("net", "read", "write") }, () => {
  let folder: Folder;
  beforeEach(() => void (folder = makeFolder()));
  afterEach(() => folder.remove());

  async function assertConnects(certificate: Certificate, ca?: Authority): Promise<void> {
    for (const id of [1, 2]) folder.put(id, certificate, ca);
    const world = tlsWorld(folder);
    const [a, b] = await startCluster(world, 2);
    assertEquals([isConnected(a, 2), isConnected(b, 1)], [true, true]);
    await stop(world, a, b);
  }

  it("verifies RSA-PSS, and refuses to start with a salt length that the runtime lacks", LANDING, async () => {
    const ca = makeAuthority("rsa", undefined, "RSA");
    const certificate = makeCertificate(ca, NAMES);
    await assertConnects(certificate, ca);
    const corrupt = Uint8Array.from(new X509Certificate(certificate.cert).raw);
    corrupt[corrupt.length - 1] ^= 1;
    assertEquals(isSignedBy(new X509Certificate(corrupt), new X509Certificate(ca.pem)), false);
    folder.put(1, makeCertificate(ca, NAMES, { saltLength: 100 }), ca);
    await assertRejects(() => start(tlsWorld(folder), 1), Error, "signature algorithm");
  });

  it("accepts a certificate and key in one file, in either order", async () => {
    const { cert, key } = makeCertificate(folder.authority, NAMES);
    await assertConnects({ cert: key + cert, key: cert + key });
  });

  it("accepts an intermediate as the only CA", async () => {
    const ca = makeAuthority("intermediate", folder.authority);
    await assertConnects(makeCertificate(ca, NAMES), ca);
  });

  it("accepts the shared name for any node", () =>
    assertConnects(makeCertificate(folder.authority, ["member.raftfold"])));

  it("refuses to start without clientAuth", async () => {
    folder.put(1, makeCertificate(folder.authority, NAMES, { isServerOnly: true }));
    await assertRejects(() => start(tlsWorld(folder), 1), Error, "must include clientAuth");
  });

  it("reports a missing intermediate at startup", async () => {
    folder.put(1, makeCertificate(makeAuthority("intermediate", folder.authority), NAMES));
    const world = tlsWorld(folder);
    const node = await start(world, 1);
    await stop(world, node);
    assertStringIncludes(node.logged[0].message, "own certificate");
  });

  it("does not dial a peer that presents another node's certificate", async () => {
    const world = tlsWorld(folder);
    const [a, c] = [await start(world, 1), await start(world, 3)];
    a.transport.setPeers(new Map([[2, c.address]]));
    await world.until(() => a.logged.length > 0);
    await stop(world, a, c);
    assertStringIncludes(String(a.logged[0].fields["reason"]), "must have the name DNS:node-2.raftfold");
  });
});
