// The signatures of `stateMachineOf`, `checkMachine` and `host.read`. These functions are only compiled.
import { flow, pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import type { HostMachine, RunningHost } from "../../../effects/host/mod.ts";
import { checkMachine } from "../../../effects/logs/public.ts";
import { type Codec, jsonCodec, type NodeHistory, type StateMachine, stateMachineOf } from "../../../mod.ts";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
type CommandOf<M> = M extends { readonly codec: { readonly command: Codec<infer Command> } } ? Command : never;
/** Compiles only if the machine's `propose` would take exactly `Expected`. */
declare function proposes<Expected>(): <M>(
  machine: M,
  ...none: Equal<CommandOf<M>, Expected> extends true ? [] : [never]
) => void;

type Add = { n: number };
type Timed = { n: number; time: number };
type MayHaveTime = { n: number; time?: number };
declare const plain: HostMachine<number, Add, string>;
declare const timed: HostMachine<number, Timed, string>;
declare const optional: HostMachine<number, MayHaveTime, string>;
declare const either: HostMachine<number, Add | "reset", string>;
// deno-lint-ignore no-explicit-any
declare const untyped: any;
// deno-lint-ignore no-explicit-any
declare const anyCodec: Codec<any>;
declare const unknownCodec: Codec<unknown>;
declare const flag: boolean;
const addCodec = jsonCodec(t.type({ n: t.number }));

export function inferred(): void {
  proposes<Add>()(stateMachineOf(plain));
  proposes<Add>()(stateMachineOf(plain, undefined));
  proposes<Add>()(stateMachineOf(plain, flag ? {} : undefined));
  proposes<Add | "reset">()(stateMachineOf(either, { query: (sum, limit: number) => sum > limit }));
  proposes<Timed>()(stateMachineOf(timed, { withTime: (command, time) => ({ ...command, time }) }));
  const { apply } = timed;
  proposes<Timed>()(
    stateMachineOf({ initial: 0, apply }, { withTime: (one: Add, time: number) => ({ ...one, time }) }),
  );
  proposes<MayHaveTime>()(stateMachineOf(optional, { withTime: flag ? (one, time) => ({ ...one, time }) : undefined }));
  proposes<number>()(stateMachineOf({ initial: 0, apply: (sum: number, n: number) => [sum + n, null] }));
  proposes<Add>()(stateMachineOf({ initial: 0, commandCodec: addCodec, apply: (sum, { n }) => [sum + n, null] }));
  proposes<Add>()(stateMachineOf({ initial: 0, apply: (sum, { n }) => [sum + n, null], commandCodec: addCodec }));
  proposes<Add>()(stateMachineOf({ initial: 0, commandCodec: addCodec, apply: (sum: number) => [sum, null] }));
  proposes<unknown>()(
    stateMachineOf({ initial: 0, commandCodec: addCodec, apply: (sum: number, _: unknown) => [sum, null] }),
  );
  proposes<Add>()(stateMachineOf({ ...plain, commandCodec: undefined }));
  proposes<Add>()(stateMachineOf({ ...plain, commandCodec: flag ? addCodec : undefined }));
  proposes<Add>()(
    stateMachineOf({ ...plain, commandCodec: { encode: ({ n }) => Uint8Array.of(n), decode: addCodec.decode } }),
  );
  proposes<Add>()(
    stateMachineOf({
      ...plain,
      commandCodec: { encode: ({ n }) => Uint8Array.of(n), decode: (data) => addCodec.decode(data) },
    }),
  );
  stateMachineOf({ ...plain, commandCodec: anyCodec }).codec.command.encode({ n: 1 });
  proposes<Add>()(stateMachineOf({ ...optional, commandCodec: addCodec }));
  proposes<Add>()(
    stateMachineOf({ ...optional, commandCodec: addCodec }, { withTime: (one, time) => ({ ...one, time }) }),
  );
  proposes<Add>()(
    stateMachineOf({ ...optional, commandCodec: addCodec }, {
      withTime: (one: MayHaveTime, time: number): MayHaveTime => ({ ...one, time }),
    }),
  );
  stateMachineOf({ initial: 0, commandCodec: unknownCodec, apply: (sum) => [sum, null] });
  proposes<number>()(
    stateMachineOf({ initial: 0, apply: (sum: number) => [sum, null] }, {
      withTime: (n: number, time: number) => n + time,
    }),
  );
  stateMachineOf(untyped, untyped);
  stateMachineOf(untyped, { withTime: (command: Timed, time) => ({ ...command, time }) }).codec.command.encode({
    n: 1,
    time: 0,
  });
  const answer: boolean = stateMachineOf(plain, { query: (sum, limit: number) => sum > limit }).query(1) === true;
  void answer;
}

export function explicit(): void {
  proposes<Add>()(stateMachineOf<number, Add, string>(plain));
  proposes<Timed>()(stateMachineOf<number, Timed, string, number, boolean>(timed, {
    query: (sum, limit) => sum > limit,
    withTime: (command, time) => ({ ...command, time }),
  }));
  const [machine, options]: Parameters<typeof stateMachineOf<number, Add, string>> = [plain, {}];
  const result: ReturnType<typeof stateMachineOf<number, Add, string>> = stateMachineOf(machine, options);
  const asHost: HostMachine<number, Add, string> = machine;
  const loose: Parameters<typeof stateMachineOf>[1] = { query: (state) => state };
  void [result, asHost, loose];
}

export const expected: StateMachine<number, null, null, number> = stateMachineOf({
  initial: 0,
  apply: (sum, n) => [sum + n, null],
});

export function asValue(): void {
  proposes<Add>()(pipe(plain, stateMachineOf));
  proposes<Add>()(flow(() => plain, stateMachineOf)());
  const create: (machine: typeof plain) => StateMachine<Add, string, null, number> = stateMachineOf;
  const generic: <S, C, R>(machine: HostMachine<S, C, R>) => StateMachine<C, R, null, S> = stateMachineOf;
  void [create, generic];
}

export function wrap<S, C, R>(machine: HostMachine<S, C, R>): StateMachine<C, R, null, S> {
  return stateMachineOf(machine);
}

export function wrapWithOptions<S, C extends { time?: number }, R, Q, A>(
  machine: HostMachine<S, C, R>,
  query: (state: S, query: Q) => A,
  command: C,
  rest: Parameters<typeof stateMachineOf<S, C, R, Q, A>>[1],
): StateMachine<C, R, Q, A> {
  const result = stateMachineOf(machine, { query, withTime: (one, time) => ({ ...one, time: one.time ?? time }) });
  result.codec.command.encode(command);
  stateMachineOf(machine, rest);
  stateMachineOf(machine, { query: (state) => state });
  return { ...result, mayGrow: (one) => one.time !== undefined };
}

export function wrapSubtype<M extends HostMachine<number, Add, string>>(
  machine: M,
): StateMachine<Add, string, null, number> {
  return stateMachineOf(machine);
}

export function checks<S, C, R>(machine: HostMachine<S, C, R>, commands: C[], log: string): S {
  checkMachine(either, { commands: ["reset", { n: 1 }], view: (sum) => sum.toFixed() });
  checkMachine({ initial: 0, commandCodec: addCodec, apply: (sum, { n }) => [sum + n, null] }, {
    commands: [{ n: 1 }],
  });
  checkMachine<number, Add, string>(plain, flag ? { log } : { commands: [{ n: 1 }] });
  const options: Parameters<typeof checkMachine<S, C, R>>[1] = { commands };
  const given: Iterable<C> | undefined = options.commands;
  const first: HostMachine<S, C, R> = untyped as Parameters<typeof checkMachine<S, C, R>>[0];
  void [given, first];
  checkMachine(machine, options);
  checkMachine(machine, { log });
  return checkMachine(machine, { commands }).state;
}

const Order = t.union([t.type({ type: t.literal("open") }), t.type({ type: t.literal("hold"), seconds: t.number })]);
type Order = t.TypeOf<typeof Order>;
declare const history: NodeHistory;
const withTime = (command: Order, time: number) => ({ ...command, time });
const holds = {
  initial: 0,
  commandCodec: jsonCodec(Order),
  apply: (_: number, { time }: Order & { time: number }): [number, null] => [time, null],
};

export function addsTime(): void {
  proposes<Order>()(stateMachineOf(holds, { withTime }));
  proposes<Order>()(stateMachineOf(holds, { withTime: (command, time) => ({ ...command, time }) }));
  proposes<Order>()(stateMachineOf(holds, { withTime: <C>(command: C, time: number) => ({ ...command, time }) }));
  // @ts-expect-error: withTime is missing
  stateMachineOf(holds);
  // @ts-expect-error: withTime is missing
  stateMachineOf(holds, { query: (until) => until });
  // @ts-expect-error: withTime does not add the time
  stateMachineOf(holds, { withTime: (command) => command });
  // @ts-expect-error: withTime adds another field
  stateMachineOf(holds, { withTime: (command, now) => ({ ...command, now }) });
}

export function checksHistories(): number {
  checkMachine(holds, { commands: [{ type: "open", time: 0 }], previous: plain });
  checkMachine(holds, { commands: [{ type: "open" }], withTime });
  checkMachine(holds, {
    history,
    withTime: (command, time) => ({ ...command, time }),
    view: (until) => until.toFixed(),
  });
  checkMachine<number, Add, string>(plain, { history, commands: [{ n: 1 }] });
  // @ts-expect-error: withTime is missing
  checkMachine(holds, { history });
  // @ts-expect-error: the command needs a time
  checkMachine(holds, { commands: [{ type: "open" }] });
  // @ts-expect-error: the history is not awaited
  checkMachine(plain, { history: Promise.resolve(history) });
  // @ts-expect-error: the machine has no such command
  checkMachine(holds, { history, withTime, commands: [{ type: "close" }] });
  return checkMachine(holds, { history, withTime, previous: holds, commands: [{ type: "hold", seconds: 1 }] }).state;
}

export async function readsOfHost(host: RunningHost<{ n: number }, Add, string>): Promise<readonly number[]> {
  const retry = <Result>(request: () => Promise<Result>): Promise<Result> => request();
  const [whole, part] = [await retry(host.read), await host.read((state) => state.n)];
  return whole._tag === "Right" && part._tag === "Right" ? [whole.right.n, part.right] : [];
}
