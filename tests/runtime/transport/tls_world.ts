// Test networks with real sockets and certificate files.
import type { NodeId } from "../../../core/entry.ts";
import { tcpTransport, type TcpTransportOptions, type TlsFiles } from "../../../effects/runtime/transport/mod.ts";
import { certificateName } from "../../../effects/runtime/transport/tls/certificate.ts";
import { type Authority, type Certificate, makeAuthority, makeCertificate } from "./certificates.ts";
import { QUICK, tcpWorld, type World } from "./world.ts";
import { sharedDirectory } from "../../support/directory.ts";

/** A temporary certificate directory. */
export interface Folder {
  readonly authority: Authority;
  /** Returns a node's TLS files, creating them on first use. */
  files(id: NodeId): TlsFiles;
  /** Overwrites a node's TLS files. */
  put(id: NodeId, certificate: Certificate, authority?: Authority): TlsFiles;
  remove(): void;
}

/** Creates the directory and a new CA. */
export function makeFolder(): Folder {
  const folder = sharedDirectory();
  const authority = makeAuthority("an authority");
  const written = new Map<NodeId, TlsFiles>();
  const put = (id: NodeId, { cert, key }: Certificate, by = authority): TlsFiles => {
    const files = { ca: `${folder}/ca-${id}.pem`, cert: `${folder}/${id}.pem`, key: `${folder}/${id}.key` };
    Deno.writeTextFileSync(files.ca, by.pem);
    Deno.writeTextFileSync(files.cert, cert);
    Deno.writeTextFileSync(files.key, key);
    written.set(id, files);
    return files;
  };
  return {
    authority,
    put,
    files: (id) => written.get(id) ?? put(id, makeCertificate(authority, [certificateName(id)])),
    remove: () => Deno.removeSync(folder, { recursive: true }),
  };
}

/** A network that takes its certificates from `folder`, and removes it on disposal. */
export function tlsWorld(folder: Folder, options: Partial<TcpTransportOptions> = {}): World {
  return {
    ...tcpWorld(),
    dispose: () => folder.remove(),
    transport: () => ({
      open: (local, handler) =>
        tcpTransport({ listen: "127.0.0.1:0", limits: QUICK, tls: folder.files(local.id), ...options })
          .open(local, handler),
    }),
  };
}
