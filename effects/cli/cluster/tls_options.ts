// The options with which commands connect to a node over TLS.
import { text } from "../option_parsers.ts";
import { flag, optional } from "../parameter.ts";

export const tlsOptions = {
  tls: flag("connect with HTTPS, trusting public CAs"),
  tlsCa: optional("<file>", "connect with HTTPS, also trusting the CAs in this file", text),
};
