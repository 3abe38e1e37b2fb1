/**
 * A client of replicated counters, for every runtime: it adds 2, reads the sum, and shows both as text.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { connect, jsonCodec } from "../../effects/runtime/client/mod.ts";

// The project's compiler options include neither DOM nor Node types.
interface Surroundings {
  readonly document?: { readonly body: { textContent: string }; readonly location: { readonly search: string } };
  readonly process?: { readonly argv: readonly string[] };
}

const number = jsonCodec(t.number);

/** The codec shared by nodes and clients. */
export const codec = { command: number, reply: number, query: jsonCodec(t.null), answer: number };

const { document, process }: Surroundings = globalThis;
const nodes = document === undefined
  ? process?.argv.slice(2).filter((arg) => !arg.startsWith("--")) ?? []
  : new URLSearchParams(document.location.search).getAll("node");

if (nodes.length > 0) {
  const client = connect({ nodes, codec, token: "secret" });
  const outcome = JSON.stringify([E.toUnion(await client.propose(2)), E.toUnion(await client.read(null))]);
  if (document === undefined) console.log(outcome);
  else document.body.textContent = outcome;
}
