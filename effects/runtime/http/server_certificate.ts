// TLS for the Redis and HTTP servers, and for requests to them.
import { isOptionsObject, type OptionTable } from "../../../core/arguments/option_check.ts";
import { FUNCTION, type OptionType, required, secret, STRING } from "../../base/options/types.ts";

/** A server's certificate. Clients authenticate with a token, not with certificates. */
export interface ServerCertificate {
  /** The certificate as PEM, followed by any intermediates. */
  readonly certificate: string;
  /** Its private key as PEM. */
  readonly key: string;
  /** CAs as PEM that the HTTP server trusts when it collects the status of other members, in Deno. Default: public CAs. */
  readonly ca?: string;
}

export const SERVER_TLS: OptionType = {
  name: "an object with `certificate` and `key`, or a function that returns one",
  is: (tls) => isOptionsObject(tls) || FUNCTION.is(tls),
  isSecret: true,
  fields: { certificate: required(STRING), key: required(secret(STRING)), ca: STRING } satisfies OptionTable<
    ServerCertificate
  >,
};

export function currentOf(tls: ServerCertificate | (() => ServerCertificate)): ServerCertificate {
  return typeof tls === "function" ? tls() : tls;
}

/** Like `fetch`, but also trusts the CAs in `ca`. Only Deno supports that. */
export async function fetchTrusting(ca: string | undefined, url: string, init: RequestInit): Promise<Response> {
  if (ca === undefined || !("Deno" in globalThis)) return await fetch(url, init);
  const client = Deno.createHttpClient({ caCerts: [ca] });
  return await fetch(url, { ...init, client } as RequestInit).finally(() => client.close());
}
