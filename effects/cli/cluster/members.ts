// Parses and formats member lists.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { address, type Parser, positive } from "../option_parsers.ts";

/** Parses `1=host:port,2=host:port`. Omitted ids default to the position in the list. */
export const members: Parser<ReadonlyMap<NodeId, Address>> = (text) =>
  pipe(
    text.split(",").map((part) => part.trim()).filter((part) => part !== ""),
    E.traverseArrayWithIndex(parseMember),
    E.flatMap((all) => {
      const ids = all.map(([id]) => id);
      const twice = ids.find((id, i) => ids.indexOf(id) < i);
      if (twice !== undefined) return E.left(`node ${twice} is listed twice`);
      return all.length > 0 ? E.right(new Map(all)) : E.left("expected a list such as 1=host:port,2=host:port");
    }),
  );

function parseMember(position: number, text: string): E.Either<string, readonly [NodeId, Address]> {
  const cut = text.indexOf("=");
  const [number, at] = cut < 0 ? [`${position + 1}`, text] : [text.slice(0, cut), text.slice(cut + 1)];
  return pipe(positive(number), E.flatMap((id) => pipe(address(at), E.map(() => [id, at] as const))));
}

/** Formats members for `--cluster`. */
export function formatMembers(members: ReadonlyMap<NodeId, Address>): string {
  return [...members].map(([id, address]) => `${id}=${address}`).join(",");
}
