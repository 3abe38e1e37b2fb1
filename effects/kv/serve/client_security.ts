// Loads the tokens and the certificate of a node's client ports, and reloads them when their files change.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../../runtime/clock/clock.ts";
import { tokenFile, type Tokens } from "../../runtime/http/token.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import type { Problem } from "../../runtime/problem.ts";
import { CredentialSource, readCredentials } from "../../runtime/transport/tls/tls_tcp.ts";
import type { CertificateValidity } from "../../runtime/transport/transport.ts";
import type { ServerCertificate } from "../server_certificate.ts";
import type { RaftKvSettings } from "./settings.ts";

/** As for peer certificates. */
const RELOAD_MS = 10_000;

const MUST_DIFFER = "The token, the read-only token and the admin token must differ.";

export interface ClientSecurity extends Tokens {
  /** Returns the current certificate. Undefined without TLS. */
  readonly tls: (() => ServerCertificate) | undefined;
  /** Returns the validity of that certificate. */
  validity(): CertificateValidity | undefined;
  /** Reloads the certificate until the result is closed, and calls `changed` with each new one. */
  watch(changed: () => void): { close(): void };
}

export function clientSecurity(
  settings: RaftKvSettings,
  clock: Clock,
  logger: Logger,
): Either<Problem, ClientSecurity> {
  const tokenIn = (path: string | undefined, otherwise?: string): Either<Problem, () => Option<string>> =>
    path === undefined ? E.right(() => O.fromNullable(otherwise)) : tokenFile(path, clock, logger);
  return pipe(
    E.Do,
    E.apSW("token", tokenIn(settings.tokenFile, settings.token)),
    E.apSW("readToken", tokenIn(settings.readTokenFile)),
    E.apSW("adminToken", tokenIn(settings.adminTokenFile)),
    E.apSW("source", certificateSource(settings, clock, logger)),
    E.bindW(
      "tokens",
      ({ adminToken, readToken, token }) => distinctTokens([token, readToken, adminToken], clock, logger),
    ),
    E.map(({ source, tokens }): ClientSecurity => ({
      ...tokens,
      tls: source && (() => ({ certificate: source.current.cert, key: source.current.key, ca: source.current.ca })),
      validity: () => source?.current.validity,
      watch(changed) {
        const reload = (): void => {
          if (source?.refresh()) changed();
          cancel = clock.after(RELOAD_MS, reload);
        };
        let cancel: Cancel = source === undefined ? () => {} : clock.after(RELOAD_MS, reload);
        return { close: () => cancel() };
      },
    })),
  );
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
    if (loaded.every((token, j) => O.toUndefined(token) === O.toUndefined(current[j]))) return current[i];
    if (areDistinct(loaded)) current = loaded;
    else log.log("warn", `${MUST_DIFFER} Keeping the previous tokens.`);
    return current[i];
  };
  return E.right({ token: getter(0), readToken: getter(1), adminToken: getter(2) });
}

function certificateSource(
  { clientTls: files }: RaftKvSettings,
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
