// The options of `backup`.
import { argument, json, optional, required, type ValuesOf, withDefault } from "../parameter.ts";
import { address, positive, text } from "../option_parsers.ts";
import { tlsOptions } from "./tls_options.ts";

export const backupOptions = {
  file: argument("<file>", "the file to write", text),
  http: required("<host:port>", "the HTTP address of any node", address),
  tokenFile: optional("<file>", "the file that holds the client token; or set RAFTFOLD_TOKEN", text),
  waitSeconds: withDefault("<seconds>", "how long the node may take to prepare the backup", positive, "1800"),
  ...tlsOptions,
  json,
};

/** The parsed options of `backup`. */
export type BackupOptions = ValuesOf<typeof backupOptions>;
