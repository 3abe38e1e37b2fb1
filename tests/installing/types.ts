// Type-checked against the installed package: no export may have the type `any`.
import * as raftfold from "@raftfold/raftfold";
import * as archive from "@raftfold/raftfold/archive";
import * as client from "@raftfold/raftfold/client";
import * as core from "@raftfold/raftfold/core";
import * as replay from "@raftfold/raftfold/debugger";
import * as effects from "@raftfold/raftfold/effects";
import * as explore from "@raftfold/raftfold/explore";
import * as fold from "@raftfold/raftfold/fold";
import * as host from "@raftfold/raftfold/host";
import * as hostFile from "@raftfold/raftfold/host/file";
import * as invariants from "@raftfold/raftfold/invariants";
import * as kv from "@raftfold/raftfold/kv";
import * as log from "@raftfold/raftfold/log";
import * as recording from "@raftfold/raftfold/recording";
import * as sim from "@raftfold/raftfold/sim";
import * as sqlite from "@raftfold/raftfold/sqlite";

/** The names in `Module` whose type is `any`. */
type Untyped<Module> = { [Name in keyof Module]: 0 extends 1 & Module[Name] ? Name : never }[keyof Module];

const modules = {
  archive,
  client,
  core,
  effects,
  explore,
  fold,
  host,
  hostFile,
  invariants,
  kv,
  log,
  raftfold,
  recording,
  replay,
  sim,
  sqlite,
};

/** The compiler reports each untyped export as a missing property. */
export const untyped: { [Name in keyof typeof modules]: Record<Untyped<(typeof modules)[Name]>, never> } = {
  ...{ client: {}, core: {}, effects: {}, explore: {}, fold: {}, host: {}, hostFile: {}, invariants: {} },
  ...{ archive: {}, kv: {}, log: {}, raftfold: {}, recording: {}, replay: {}, sim: {}, sqlite: {} },
};
