// The options of `doctor`.
import { argumentList, json, optional, type ValuesOf } from "../parameter.ts";
import { text } from "../option_parsers.ts";
import { tlsOptions } from "./tls_options.ts";

export const doctorOptions = {
  nodes: argumentList(
    "<host:port...>",
    "the HTTP address of one or more nodes; the other members are discovered",
  ),
  tokenFile: optional("<file>", "file with the client token (default: RAFTFOLD_TOKEN)", text),
  ...tlsOptions,
  json,
};

export type DoctorOptions = ValuesOf<typeof doctorOptions>;
