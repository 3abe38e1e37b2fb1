// The only file that imports fengari. The npm package bundles it, so it must import nothing else.

// This static import also makes Deno fetch the package at startup instead of at the first script.
import lopcodes from "fengari/src/lopcodes.js";

/** An object of fengari, which has no type declarations. */
// deno-lint-ignore no-explicit-any
export type Untyped = any;

export const OPCODES: Untyped = lopcodes.OpCodesI;

const MODULES: Readonly<Record<string, () => Promise<{ default: unknown }>>> = {
  defs: () => import("fengari/src/defs.js"),
  lapi: () => import("fengari/src/lapi.js"),
  lauxlib: () => import("fengari/src/lauxlib.js"),
  ldebug: () => import("fengari/src/ldebug.js"),
  ldo: () => import("fengari/src/ldo.js"),
  lfunc: () => import("fengari/src/lfunc.js"),
  llex: () => import("fengari/src/llex.js"),
  llimits: () => import("fengari/src/llimits.js"),
  lobject: () => import("fengari/src/lobject.js"),
  lopcodes: () => Promise.resolve({ default: lopcodes }),
  lparser: () => import("fengari/src/lparser.js"),
  lstate: () => import("fengari/src/lstate.js"),
  lstring: () => import("fengari/src/lstring.js"),
  ltable: () => import("fengari/src/ltable.js"),
  ltm: () => import("fengari/src/ltm.js"),
  lua: () => import("fengari/src/lua.js"),
  luaconf: () => import("fengari/src/luaconf.js"),
  lvm: () => import("fengari/src/lvm.js"),
};

/** Returns the mutable exports of one of fengari's modules. */
export async function load(name: string): Promise<Untyped> {
  return (await MODULES[name]()).default;
}
