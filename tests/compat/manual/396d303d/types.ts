// The types that 0.14.0 added, as programs write and infer them. This file is only type-checked.
import { checkMachine } from "../../../../effects/replay/message_log/mod.ts";
import type * as raft from "../../../../mod.ts";
import { memoryHostStorage, startHost, stateMachineOf } from "../../../../mod.ts";

interface Notice {
  readonly text: string;
  readonly time?: number;
}

declare const board: raft.HostMachine<Notice[], Notice, number>;
type Board = raft.RunningHost<Notice[], Notice, number>;
const basic = { id: 1, voters: [1], storage: memoryHostStorage(), send(): void {} };

export interface OwnOptions extends raft.StartHostOptions<Notice[], Notice, number> {
  readonly label: string;
}

export const startOwn = (options: OwnOptions): Promise<Board> => startHost(options);
export const startInferred = (): Promise<Board> =>
  startHost({
    ...basic,
    machine: board,
    maxMessageBytes: 100_000,
    onStateChange: (notices) => notices.map(({ text }) => text.length),
    onWarning: (message) => message.length,
  });

export function startGeneric<State>(machine: raft.HostMachine<State, Notice, number>, show: (state: State) => void) {
  const options: raft.StartHostOptions<State, Notice, number> = { ...basic, machine, onStateChange: show };
  options.onStateChange?.(machine.initial);
  return [startHost(options), startHost({ ...basic, machine, onStateChange: (state) => show(state) })];
}

export const whole: raft.StateMachine<Notice, number, null | undefined, Notice[]> = stateMachineOf(board);
export const queried: raft.StateMachine<Notice, number, number, string[]> = stateMachineOf(board, {
  query: (notices, from: number) => notices.slice(from).map(({ text }) => text),
  withTime: (notice, time) => ({ ...notice, time }),
});
export const answers: raft.Codec<Notice[]> = stateMachineOf(board).codec.answer;
export const explicit = stateMachineOf<Notice[], Notice, number, string, boolean>(board, {
  query: (notices, text) => notices.some((notice) => notice.text === text),
});

/** Only the annotation of `onStateChange` tells that the state is not always null. */
export const startAnnotated = (): Promise<string | null> =>
  startHost({
    ...basic,
    machine: { initial: null, apply: (_, name: string) => [name, null] },
    onStateChange: (name: string | null) => name?.length,
  }).then(({ state }) => state);

export const wrappedCheck: typeof checkMachine = (machine, options) => checkMachine(machine, options);

export const countingCheck: typeof checkMachine = (machine, options) => {
  console.log(options.log === undefined ? [...options.commands].length : "a log");
  return checkMachine(machine, options);
};

export const listenerOf = (options: Parameters<typeof startHost<number, number, null>>[0]): unknown =>
  "forward" in options ? options.onStateChange : undefined;
