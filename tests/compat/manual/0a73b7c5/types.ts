// The types that 0.12.0 added, as programs write and infer them. This file is only type-checked.
import type { Either } from "fp-ts/lib/Either.js";
import type * as host from "../../../../effects/host/mod.ts";
import { checkStorage, startHost } from "../../../../effects/host/mod.ts";
import { type NumberedLogOptions, recordLog } from "../../../../effects/replay/message_log/mod.ts";
import { type GiveInput, rerun, type Surroundings } from "../../../../effects/testing/sim/mod.ts";

/** A program may switch over the failures without a default. */
export const statuses: Record<host.HostFailure["type"], number> = {
  NotLeader: 421,
  InvalidRequest: 400,
  Overloaded: 429,
  ChangeInProgress: 409,
  TransferInProgress: 409,
  TransferFailed: 503,
  Replaced: 503,
  Unknown: 503,
  Unconfirmed: 503,
  Timeout: 504,
  Aborted: 499,
  Stopped: 503,
};

/** A storage needs no `close`, and may be synchronous or not. */
export const storages: host.HostStorage[] = [
  { read: () => [], write() {} },
  { read: () => Promise.resolve([]), write: () => Promise.resolve(), close: () => Promise.resolve() },
];

export const fieldsOf = (
  { entries, hardState, snapshot }: host.HostWrite,
): [number, number | null, number, number[], boolean] => [
  hardState.term,
  hardState.vote,
  hardState.commit,
  entries.map(({ index }) => index),
  snapshot === null,
];

export const checked: () => Promise<void> = () =>
  checkStorage((_name: string, _options: { isNew: boolean }) => storages[0]);

/** The machine determines the types of commands, replies and the state. */
export async function count(): Promise<readonly [Either<host.HostFailure, string>, Either<host.HostFailure, number>]> {
  const machine: host.HostMachine<number, number, string> = { initial: 0, apply: (sum, n) => [sum + n, `${sum}`] };
  await using running = await startHost({ id: 1, voters: [1], storage: storages[0], send() {}, machine });
  // @ts-expect-error: a command is a number
  void running.propose("1");
  return [await running.propose(1), await running.read()];
}

/** Without a machine, the types need no arguments. */
export const elect = (options: host.HostOptions): Promise<host.RunningHost> => startHost(options);

export const disposable = (running: host.RunningHost): AsyncDisposable => running;
export const dispose = (running: host.RunningHost): Promise<void> => running[Symbol.asyncDispose]();

/** Interfaces may extend the options and the host. */
export interface OwnOptions extends host.HostOptions<number, number, string>, host.HostRequestOptions {
  readonly port: number;
}

export interface OwnHost extends host.RunningHost<number, number, string> {
  readonly port: number;
}

/** A subclass may override the method, and types may be derived from the parameters. */
declare const BaseHost: new () => host.RunningHost;
export const subclass = (): unknown =>
  class extends BaseHost {
    override async [Symbol.asyncDispose](): Promise<void> {}
  };
type AllOptions = Required<host.HostOptions<unknown, unknown, unknown>>;
export const withAllOptions = (all: AllOptions): Required<Parameters<typeof startHost>[0]> => all;
export const checkOptions: Required<NonNullable<Parameters<typeof host.checkStorage>[1]>> = {
  seed: 1,
  sequences: 2,
  timeoutMs: 5,
};

/** The functions may be passed as values, and wrapped. */
declare const counters: host.HostOptions<number, number, string>[];
declare function retried<Args extends unknown[], Result>(run: (...args: Args) => Result): (...args: Args) => Result;
export const startAll = async (): Promise<number> => (await Promise.all(counters.map(startHost)))[0].state;
export const startRetried = async (): Promise<number> => (await retried(startHost)(counters[0])).state;
export const startFast: typeof startHost = (options) => startHost({ ...options, tickMs: 10 });
export const checkSeeded: typeof checkStorage = (open, options) => checkStorage(open, { ...options, seed: 2 });

export interface OwnLogOptions extends NumberedLogOptions {
  readonly path: string;
}

export const record = (options: OwnLogOptions): readonly string[] => recordLog(options).lines;

export const rerunLines = (
  lines: Iterable<string>,
  start: (surroundings: Surroundings) => Promise<GiveInput>,
): Promise<void> => rerun(lines, start);
