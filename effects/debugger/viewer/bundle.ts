// Runs `deno bundle` without its overhead for CommonJS imports.

/** Bundles `entry`, relative to `folder`, and returns the code. `flags` are passed to `deno bundle`. */
export async function bundle(folder: URL, entry: string, ...flags: readonly string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["bundle", "--quiet", "--no-check", "--node-modules-dir=none", ...flags, entry],
    cwd: folder,
  }).output();
  if (!success) throw new Error(`Cannot bundle ${entry}: ${new TextDecoder().decode(stderr)}`);
  return withPlainImports(new TextDecoder().decode(stdout));
}

/**
 * Replaces the getters that the bundler creates for CommonJS imports with plain values. Getters on fp-ts halve the
 * reducer's speed, and its exports never change after loading.
 */
export function withPlainImports(bundle: string): string {
  return bundle.replace(/\bget: ?\(\) ?=> ?(\w+\[\w+\]), ?enumerable/, "value:$1,enumerable");
}
