// `replicate` and `runOnLeader` over mutual TLS, on real sockets.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { memoryStorage, silentLogger, StartFailure, tcpTransport } from "../../../effects/mod.ts";
import { type MemberOptions, replicate, runOnLeader } from "../../../effects/embedded/mod.ts";
import { certificateName } from "../../../effects/runtime/transport/tls/certificate.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { freeAddresses } from "../../support/ports.ts";
import { makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { tempDirectory } from "../../support/directory.ts";

const IDS = [1, 2, 3];

const add = (sum: number, by: number): number => sum + by;

/** The options of three processes, whose certificates have the names that `nameOf` returns. */
function tlsCluster(nameOf: (id: number) => string) {
  const directory = tempDirectory();
  const authority = makeAuthority("test");
  const cluster = freeAddresses(3);
  const write = (name: string, pem: string): string => {
    Deno.writeTextFileSync(`${directory}/${name}`, pem);
    return `${directory}/${name}`;
  };
  return {
    options(id: number): MemberOptions {
      const { cert, key } = makeCertificate(authority, [nameOf(id)]);
      const tls = { ca: write("ca.pem", authority.pem), cert: write(`${id}.pem`, cert), key: write(`${id}.key`, key) };
      return { id, cluster, tls, listen: cluster[id - 1], storage: memoryStorage(), logger: silentLogger };
    },
    [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }),
  };
}

for (const [kind, nameOf] of [["per-node", certificateName], ["shared", () => "member.raftfold"]] as const) {
  releaseTest(`a new store starts with ${kind} certificates`, async () => {
    using cluster = tlsCluster(nameOf);
    await using stack = new AsyncDisposableStack();
    const stores = await Promise.all(IDS.map(async (id) => stack.use(await replicate(cluster.options(id), add, 0))));
    await stores[0].dispatch(5);
    assertEquals(await Promise.all(stores.map((store) => store.read())), [5, 5, 5]);
  });
}

releaseTest("a new job starts with per-node certificates in its own transport", async () => {
  using cluster = tlsCluster(certificateName);
  await using stack = new AsyncDisposableStack();
  const started = Promise.withResolvers<number>();
  const members = await Promise.all(IDS.map(async (id) => {
    const { listen = "", tls, ...options } = cluster.options(id);
    const transport = tcpTransport({ listen, tls });
    return stack.use(await runOnLeader({ ...options, transport }, () => started.resolve(id)));
  }));
  await started.promise;
  assertEquals(members.map(({ node }) => node.id), IDS);
});

landingTest("a certificate for another node is refused with the name that it needs", async () => {
  using cluster = tlsCluster(() => certificateName(2));
  await assertRejects(() => replicate(cluster.options(1), add, 0), StartFailure, "DNS:node-1.raftfold");
});

landingTest("tls accepts PEM text, also from a Buffer or with escaped line breaks", async () => {
  const [authority, cluster] = [makeAuthority("test"), freeAddresses(3)];
  const forms = [String, (pem: string) => Buffer.from(pem), (pem: string) => pem.replaceAll("\n", "\\n")];
  await using stack = new AsyncDisposableStack();
  const stores = await Promise.all(IDS.map(async (id) => {
    const { cert, key } = makeCertificate(authority, [certificateName(id)]);
    const form = forms[id - 1] as (pem: string) => string;
    const tls = { ca: form(authority.pem), cert: form(cert), key: form(key) };
    return stack.use(await replicate({ id, cluster, tls, storage: memoryStorage() }, add, 0));
  }));
  assertEquals((await Promise.all(stores.map((store) => store.dispatch(1)))).sort(), IDS);
});

testsThatNeed("read")("no error contains a private key, in any form or option", async () => {
  const authority = makeAuthority("test");
  const [{ cert, key }, other] = IDS.map(() => makeCertificate(authority, [certificateName(1)]));
  const tls = { ca: authority.pem, cert, key };
  const body = key.split("\n").slice(1, -2);
  const forms = [key.replaceAll("\n", " "), key.slice(0, -40), key.slice(20), body.join(""), btoa(key), { key }];
  const mistakes: readonly object[] = [
    ...forms.map((form) => ({ tls: { ...tls, key: form } })),
    ...["ca", "cert"].map((name) => ({ tls: { ...tls, [name]: key } })),
    { tls: { ...tls, cert: other.cert } },
    ...["tls", "dataDir", "listen", "address", "id", "cluster"].map((name) => ({ [name]: key })),
  ];
  for (const [i, mistake] of mistakes.entries()) {
    const options = { id: 1, cluster: ["127.0.0.1:0"], storage: memoryStorage(), ...mistake };
    const error = Deno.inspect(await assertRejects(() => replicate(options, add, 0), StartFailure));
    assert(![...body, btoa(key)].some((line) => error.includes(line.slice(0, 40))), `mistake ${i}`);
  }
});

testsThatNeed("read")("no error contains the password of a URL that is given as an address", async () => {
  const url = "redis://app:hunter2@127.0.0.1:6379";
  const mistakes: readonly object[] = [{ cluster: [url] }, { address: url }, { listen: url }];
  for (const mistake of mistakes) {
    const options = { id: 1, cluster: ["127.0.0.1:0"], storage: memoryStorage(), ...mistake };
    const { message } = await assertRejects(() => replicate(options, add, 0), StartFailure);
    assertEquals(message, `${Object.keys(mistake)} must use the form host:port, got a URL with credentials.`);
  }
});

testsThatNeed("read")("an unset tls field is reported as unset, not as a missing file", async () => {
  const pem = makeAuthority("test").pem;
  const mistakes: readonly (readonly [object, string])[] = [
    [{ tls: { ca: pem, cert: pem, key: undefined } }, "tls.key"],
    [{ tls: { ca: pem, cert: "", key: pem } }, "tls.cert"],
    [{ tls: {} }, "tls.ca"],
  ];
  for (const [mistake, name] of mistakes) {
    const options = { id: 1, cluster: ["127.0.0.1:0"], storage: memoryStorage(), ...mistake };
    await assertRejects(() => replicate(options, add, 0), StartFailure, `\`${name}\` must be a path or PEM text`);
  }
});
