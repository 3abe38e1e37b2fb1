/**
 * Reads what `deno doc` shows.
 *
 * @module
 */

/** The part of a symbol in the output of `deno doc --json` that tests need. */
export interface DocumentedSymbol {
  readonly name: string;
  readonly declarations: readonly {
    readonly kind: string;
    readonly declarationKind: string;
    readonly jsDoc?: { readonly tags?: readonly { readonly kind: string }[] };
  }[];
}

/** The documented exports of a module, given its path from the root of the repository. */
export async function documentedSymbols(path: string): Promise<readonly DocumentedSymbol[]> {
  const cwd = new URL("../../", import.meta.url);
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["doc", "--json", path], cwd }).output();
  const { nodes }: { nodes: Record<string, { symbols: DocumentedSymbol[] }> } = JSON.parse(
    new TextDecoder().decode(stdout),
  );
  return Object.values(nodes).flatMap(({ symbols }) => symbols)
    .filter(({ declarations }) => declarations.some(({ declarationKind }) => declarationKind === "export"));
}
