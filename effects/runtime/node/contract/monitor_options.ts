// The `monitor` option of a node.
import { isOptionsObject } from "../../../../core/arguments/option_check.ts";
import type { OptionTable } from "../../../base/options/decode.ts";
import { BOOLEAN, type OptionType, required, STRING, STRINGS } from "../../../base/options/types.ts";
import type { Address } from "../../storage/storage.ts";
import { TLS_FILES, type TlsFiles } from "../../transport/tls/credentials.ts";

/** A token, a file whose first line is the token (reloaded when it changes), or an environment variable. */
export type TokenSource = string | { readonly file: string } | { readonly env: string };

/**
 * Configures the HTTP server for a node's probes, metrics and status page, and for the commands `status`, `doctor`,
 * `backup`, `members`, `release`, `erase` and `repair`.
 *
 * @category Running a node
 */
export interface MonitorOptions {
  /** The `host:port` to bind. An address other than loopback needs `token` or `insecure`. */
  readonly listen: Address;
  /** The `host:port` at which the others reach this server. Default: `listen`, with the node's host for `0.0.0.0`. */
  readonly advertise?: Address;
  /** The bearer token for everything but the probes. It must be the same on every node. Default: none. */
  readonly token?: TokenSource;
  /** A second token, which allows neither a backup nor a change. It needs `token`. Default: none. */
  readonly readToken?: TokenSource;
  /**
   * Lets the commands `members`, `release`, `erase` and `repair` change the cluster. Like a backup, they need `token` if there is one,
   * and `tls` if they come from another machine. Default: false.
   */
  readonly admin?: boolean;
  /** Serves other machines without `token`, and allows them backups and changes without `tls`. Default: false. */
  readonly insecure?: boolean;
  /**
   * `Host` names to serve without a token, or `*` for all. The check prevents DNS rebinding. Default: loopback names
   * only if `listen` is a loopback address, otherwise every name.
   */
  readonly hosts?: readonly string[];
  /** Other origins whose web pages may send requests, such as `https://shop.example`, or `*` for all. Default: none. */
  readonly origins?: readonly string[];
  /** Serves HTTPS, which must then be set on every node. Changed files are reloaded. Default: plain HTTP. */
  readonly tls?: TlsFiles;
}

export const TOKEN_SOURCE: OptionType = {
  name: "a string, { file: path } or { env: name }",
  is: (source) => [source, Object(source).file, Object(source).env].some(STRING.is),
  isSecret: true,
  fields: { file: STRING, env: STRING },
};

const LISTEN: OptionType = {
  name: 'a "host:port" such as "127.0.0.1:9001"',
  is: (value) => typeof value === "string" && /^[^\s/@]*:\d+$/.test(value),
};

export const MONITOR: OptionType = {
  name: `${LISTEN.name}, or an object with one as \`listen\``,
  is: (value) => LISTEN.is(value) || isOptionsObject(value),
  fields: {
    listen: required(LISTEN),
    advertise: STRING,
    token: TOKEN_SOURCE,
    readToken: TOKEN_SOURCE,
    admin: BOOLEAN,
    insecure: BOOLEAN,
    hosts: STRINGS,
    origins: STRINGS,
    tls: TLS_FILES,
  } satisfies OptionTable<MonitorOptions>,
};
