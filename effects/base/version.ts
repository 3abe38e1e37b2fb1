/** The release of this package, as in `deno.json`. */
export const VERSION = "0.18.0";
