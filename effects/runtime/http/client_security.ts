// Loads and reloads the tokens and the certificate of a node's client ports.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import type { Problem } from "../../base/problem.ts";
import { CredentialSource, readCredentials, type TlsFiles } from "../transport/tls/credentials.ts";
import type { CertificateValidity } from "../transport/transport.ts";
import type { ServerCertificate } from "./server_certificate.ts";
import type { TokenSource } from "../node/contract/monitor_options.ts";
import { loadToken, type Tokens } from "./token.ts";

/** How often the certificate's files are checked for changes. */
const RELOAD_MS = 10_000;

const MUST_DIFFER = "The token, the read-only token and the admin token must differ.";

export interface ClientSecrets {
  readonly token?: TokenSource;
  readonly readToken?: TokenSource;
  readonly adminToken?: TokenSource;
  readonly tls?: TlsFiles;
}

export interface ClientSecurity extends Tokens {
  /** Returns the current certificate. Undefined without TLS. */
  readonly tls: (() => ServerCertificate) | undefined;
  /** Returns the validity of that certificate. */
  validity(): CertificateValidity | undefined;
  /** Reloads the certificate until the result is closed, and calls `changed` with each new one. */
  watch(changed: () => void): { close(): void };
}

/** Loads the tokens and the certificate of the client ports, and reloads them when their files change. */
export function loadSecurity(
  secrets: ClientSecrets,
  clock: Clock,
  logger: Logger,
): Either<Problem, ClientSecurity> {
  const token = loadToken(secrets.token, clock, logger);
  const readToken = loadToken(secrets.readToken, clock, logger, "readToken");
  const adminToken = loadToken(secrets.adminToken, clock, logger, "adminToken");
  const certificate = certificateSource(secrets.tls, clock, logger);
  if (E.isLeft(token)) return token;
  if (E.isLeft(readToken)) return readToken;
  if (E.isLeft(adminToken)) return adminToken;
  if (E.isLeft(certificate)) return certificate;
  const tokens = distinctTokens([token.right, readToken.right, adminToken.right], clock, logger);
  if (E.isLeft(tokens)) return tokens;

  const source = certificate.right;
  return E.right({
    ...tokens.right,
    tls: source && (() => ({ certificate: source.current.cert, key: source.current.key, ca: source.current.ca })),
    validity: () => source?.current.validity,
    watch: (changed) => source === undefined ? { close() {} } : watchCertificate(source, clock, changed),
  });
}

function watchCertificate(source: CredentialSource, clock: Clock, changed: () => void): { close(): void } {
  const reload = (): void => {
    if (source.refresh()) changed();
    cancel = clock.after(RELOAD_MS, reload);
  };
  let cancel: Cancel = clock.after(RELOAD_MS, reload);
  return { close: () => cancel() };
}

/**
 * Keeps the three tokens distinct: a token in two files would get the higher rights. They are adopted together, so that
 * two files can also swap their tokens.
 */
function distinctTokens(
  getters: readonly (() => Option<string>)[],
  clock: Clock,
  logger: Logger,
): Either<Problem, Tokens> {
  const log = limitRepeats(logger, { clock, everyMs: 60_000 });
  const load = (): readonly Option<string>[] => getters.map((get) => get());
  const areDistinct = (tokens: readonly Option<string>[]): boolean => {
    const secrets = tokens.flatMap((token) => O.toUndefined(token) ?? []);
    return new Set(secrets).size === secrets.length;
  };

  let current = load();
  if (!areDistinct(current)) return E.left(new BadInput(MUST_DIFFER));
  const getter = (i: number) => (): Option<string> => {
    const loaded = load();
    const isUnchanged = loaded.every((token, j) => O.toUndefined(token) === O.toUndefined(current[j]));
    if (isUnchanged) return current[i];
    if (areDistinct(loaded)) current = loaded;
    else log.log("warn", `${MUST_DIFFER} Keeping the previous tokens.`);
    return current[i];
  };
  return E.right({ token: getter(0), readToken: getter(1), adminToken: getter(2) });
}

function certificateSource(
  files: TlsFiles | undefined,
  clock: Clock,
  logger: Logger,
): Either<Problem, CredentialSource | undefined> {
  if (files === undefined) return E.right(undefined);
  const log = limitRepeats(logger, { clock, everyMs: 60_000 });
  return pipe(
    readCredentials(files, null),
    E.bimap((why) => new BadInput(why), (first) => new CredentialSource(first, { files, id: null, log, logger })),
  );
}
