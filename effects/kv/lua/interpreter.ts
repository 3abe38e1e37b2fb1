// Compiles and executes Lua scripts on top of fengari's C-style API, in which values are passed on a thread's stack.
//
// A script shares its JavaScript thread with Raft's heartbeats, so it must be able to pause anywhere, also inside
// callbacks and coroutines. A pause is a Lua yield with `Execution.pause` set, which every coroutine passes on to its
// resumer until it reaches `run`. All globals are read-only, so no state carries over from one script to the next.
import { isSteps, type Step, type Steps } from "../engine/steps.ts";
import { fromLatin1 } from "../engine/words.ts";
import {
  Arguments,
  BadArgument,
  type Library,
  LuaError,
  type Native,
  type Results,
  type Task,
  toText,
  typeOf,
} from "./arguments.ts";
import { toLua51Message, toLua53Source } from "./dialect.ts";
import { type Fengari, loadFengari, withPortablePow } from "./fengari.ts";
import type { Untyped } from "./fengari_modules.ts";
import { type Meter, meter, metered } from "./meter.ts";
import type { Prototype } from "./prototype.ts";
import { type Reference, Table, type Value } from "./table.ts";

/** How a script ended: with a return value, or with an error value raised at `line`. */
export interface Outcome {
  readonly ok: boolean;
  readonly value: Value;
  readonly line?: number;
}

/** One run of a script. */
interface Execution<State> {
  readonly state: State;
  readonly thread: Untyped;
  /** Set while the threads yield to the engine, as opposed to `coroutine.yield`. */
  pause?: { readonly step: Step };
  /** A JavaScript exception. It ends the script, and `pcall` cannot catch it. */
  fatal?: { readonly error: unknown };
}

// fengari's status codes. Higher ones are errors.
const OK = 0;
const YIELDED = 1;

/** Asks a call for all of its results. */
const ALL_RESULTS = -1;
/** The mask of the hook that fengari calls after a number of instructions. The VM pauses a script through it. */
const COUNT_HOOK = 8;
/** Calling a library function is charged like this many instructions. */
const CALL_COST = 2;

export class Interpreter<State> {
  readonly globals: Table;
  readonly stringMetatable: Table = new Table();
  readonly #fengari: Fengari;
  readonly #main: Untyped;
  #execution: Execution<State> | undefined;
  /** The thread that called the running library function. */
  #caller: Untyped;

  private constructor(fengari: Fengari) {
    this.#fengari = fengari;
    const { api, pop, push } = this.#fengari;
    const main = api.luaL_newstate();
    this.#main = main;
    api.lua_sethook(main, () => {}, COUNT_HOOK, 0);
    api.lua_atnativeerror(main, (thread: Untyped) => {
      const error = api.lua_touserdata(thread, -1);
      if (this.#execution !== undefined) this.#execution.fatal ??= { error };
      throw error;
    });

    // Gives all strings their metatable, and fetches the table of globals.
    api.lua_pushglobaltable(main);
    push(main, "");
    push(main, this.stringMetatable);
    api.lua_setmetatable(main, -2);
    this.globals = pop(main, 2)[0] as Table;

    // These functions need the stack itself, so they cannot be part of a library.
    this.globals.set("pcall", this.#reference((thread) => this.#protectedCall(thread)));
    this.globals.set("xpcall", this.#reference((thread) => this.#protectedCallWithHandler(thread)));
    const coroutine = this.define(new Table(), this.#coroutines());
    coroutine.set("yield", this.#reference((thread) => api.lua_yield(thread, api.lua_gettop(thread))));
    this.globals.set("coroutine", coroutine);
  }

  /** Loads the interpreter. Call once per process. */
  static async load<State>(): Promise<Interpreter<State>> {
    const interpreter: Interpreter<State> = new Interpreter(
      await loadFengari({
        onException: (error) => interpreter.#running.fatal ??= { error },
        onPause(thread) {
          interpreter.#running.pause = { step: undefined };
          interpreter.#fengari.api.lua_yield(thread, 0);
        },
      }),
    );
    return interpreter;
  }

  /** Adds the members of `library` to `table`. */
  define(table: Table, library: Library<State>): Table {
    for (const [name, member] of Object.entries(library)) {
      table.set(name, typeof member === "function" ? this.native(member) : member);
    }
    return table;
  }

  /** Wraps a library function as a Lua value. */
  native(work: Native<State>): Value {
    meter.allocate(256, 768);
    return this.#reference((thread) => {
      const args = new Arguments(this.#fengari.pop(thread, this.#fengari.api.lua_gettop(thread)));
      meter.execute(CALL_COST + args.count / 4);
      this.#caller = thread;
      let results: Results | Task;
      try {
        results = work(args, this.#running.state);
      } catch (error) {
        return this.#raise(thread, error);
      }
      return isSteps(results) ? this.#advance(thread, results) : this.#pushAll(thread, results as Results);
    });
  }

  /** Returns the compiled function, or a syntax error as a string. */
  compile(source: string, name: string): Value {
    const { api, pop } = this.#fengari;
    const bytes = fromLatin1(toLua53Source(source));
    const thread = this.#newThread().value;
    const status = withPortablePow(() => api.luaL_loadbufferx(thread, bytes, bytes.length, fromLatin1(name), "t"));
    this.#rethrowFatal();
    // fengari reports a JavaScript exception, such as a stack overflow in its parser, with a negative status.
    if (status < OK) return "the script is too complex";
    const [result] = pop(thread, 1);
    return typeof result === "string" ? toLua51Message(result) : result;
  }

  /** The approximate memory of a compiled function. */
  sizeOf(compiled: Value): number {
    return ((compiled as Reference).value as { p: Prototype }).p.chunk.bytes;
  }

  /** Runs a compiled function with additional globals. `finish` converts its outcome, still within the script's limits. */
  *run<A>(
    compiled: Value,
    state: State,
    usage: Meter,
    globals: Record<string, Value>,
    finish: (outcome: Outcome) => A,
  ): Steps<A> {
    const thread = this.#newThread().value;
    this.#fengari.push(thread, compiled);
    const execution: Execution<State> = { state, thread };
    for (;;) {
      // Other nodes in this process may have run scripts during the pause.
      for (const name in globals) this.globals.set(name, globals[name]);
      this.#execution = execution;
      let status: number;
      try {
        status = metered(usage, () => this.#resume(thread, null, 0));
      } finally {
        this.#execution = undefined;
        this.#caller = undefined;
        for (const name in globals) this.globals.set(name, false);
      }
      if (execution.pause === undefined) return metered(usage, () => finish(this.#outcome(thread, status)));
      yield execution.pause.step;
      execution.pause = undefined;
    }
  }

  get #running(): Execution<State> {
    if (this.#execution === undefined) throw new Error("no script is running");
    return this.#execution;
  }

  #rethrowFatal(): void {
    if (this.#execution?.fatal !== undefined) throw this.#execution.fatal.error;
  }

  #resume(thread: Untyped, from: Untyped, count: number): number {
    try {
      return this.#fengari.api.lua_resume(thread, from, count);
    } finally {
      this.#rethrowFatal();
    }
  }

  /** Reads the result of a finished thread, or its error with the innermost known line. */
  #outcome(thread: Untyped, status: number): Outcome {
    const { api, pop } = this.#fengari;
    if (status === OK) return { ok: true, value: pop(thread, api.lua_gettop(thread))[0] };
    const value = status === YIELDED ? "attempt to yield across metamethod/C-call boundary" : this.#popError(thread);
    const frame = new api.lua_Debug();
    for (let level = 0; api.lua_getstack(thread, level, frame) !== 0; level++) {
      api.lua_getinfo(thread, "l", frame);
      if (frame.currentline > 0) return { ok: false, value, line: frame.currentline };
    }
    return { ok: false, value };
  }

  /**
   * Runs a library function's task until it returns, and returns the number of its results. If the task calls back into
   * Lua or must pause, fengari continues it later through the continuation that is passed here.
   */
  #advance(thread: Untyped, task: Task, input?: Value): number {
    const { api, pop } = this.#fengari;
    for (;;) {
      let next: ReturnType<Task["next"]>;
      try {
        next = task.next(input);
      } catch (error) {
        return this.#raise(thread, error);
      }
      if (next.done) return this.#pushAll(thread, next.value);
      if (Array.isArray(next.value)) {
        // The task has yielded `[function, ...arguments]`. If that call pauses, it never returns here.
        const count = this.#pushAll(thread, next.value) - 1;
        api.lua_callk(thread, count, 1, 0, () => this.#advance(thread, task, pop(thread, 1)[0]));
        [input] = pop(thread, 1);
      } else if (next.value !== undefined || this.#running.pause !== undefined || meter.shouldPause()) {
        this.#running.pause ??= { step: next.value as Step };
        return api.lua_yieldk(thread, 0, 0, () => this.#advance(thread, task));
      }
    }
  }

  /** Returns the number of values that it has pushed. */
  #pushAll(thread: Untyped, results: Results): number {
    const count = Array.isArray(results) ? results.length : 1;
    if (count > 8) this.#fengari.api.luaL_checkstack(thread, count + 8, null);
    for (let i = 0; i < count; i++) this.#fengari.push(thread, Array.isArray(results) ? results[i] : results);
    meter.execute(count / 4);
    return count;
  }

  /** Turns an exception from a library function into a Lua error. An unknown exception ends the script. */
  #raise(thread: Untyped, error: unknown): never {
    const { api, pop, push } = this.#fengari;
    if (error instanceof BadArgument) {
      return api.luaL_argerror(thread, error.position, fromLatin1(error.reason)) as never;
    }
    if (!(error instanceof LuaError)) {
      this.#running.fatal ??= { error };
      throw error;
    }
    const text = error.level > 0 ? toText(error.value) : undefined;
    if (text !== undefined) api.luaL_where(thread, error.level);
    push(thread, text === undefined ? error.value : `${pop(thread, 1)[0]}${text}`);
    return api.lua_error(thread) as never;
  }

  #popError(thread: Untyped): Value {
    meter.execute(100);
    const [error] = this.#fengari.pop(thread, 1);
    if (typeof error !== "string") return error;
    meter.hold(2 * error.length);
    return toLua51Message(error);
  }

  /** `xpcall`. */
  #protectedCallWithHandler(thread: Untyped): number {
    const { api, pop } = this.#fengari;
    api.luaL_checkany(thread, 2);
    api.lua_settop(thread, 2);
    const [handler] = pop(thread, 1);
    return this.#protectedCall(thread, handler ?? false); // a nil handler must still count as given
  }

  /** `pcall`, or `xpcall` with a handler. As in Redis, `pcall` turns the error table of a command into a string. */
  #protectedCall(thread: Untyped, handler?: Value): number {
    const { api, push } = this.#fengari;
    const finish = (_: Untyped, status: number): number => {
      if (status <= YIELDED) return api.lua_gettop(thread);
      const error = this.#popError(thread);
      if (handler !== undefined) return this.#advance(thread, callErrorHandler(handler, error));
      const message = error instanceof Table ? toText(error.get("err")) : undefined;
      return this.#pushAll(thread, [false, message ?? error]);
    };
    api.luaL_checkany(thread, 1);
    push(thread, true);
    api.lua_insert(thread, 1);
    return finish(thread, api.lua_pcallk(thread, api.lua_gettop(thread) - 2, ALL_RESULTS, 0, 0, finish));
  }

  /** The `coroutine` library, except for `yield`. */
  #coroutines(): Library<State> {
    const { api, pop, push } = this.#fengari;
    const threadIn = (args: Arguments): Untyped => {
      if (typeOf(args.optional(1)) !== "thread") throw new BadArgument(1, "coroutine expected");
      return (args.optional(1) as Reference).value;
    };
    const create = (args: Arguments): Reference => {
      if (typeOf(args.optional(1)) !== "function") throw new BadArgument(1, "Lua function expected");
      meter.allocate(1_024, 2_048);
      const thread = this.#newThread();
      push(thread.value, args.optional(1));
      return thread;
    };
    function* unwrap(task: Task<readonly Value[]>): Task {
      const [ok, ...results] = yield* task;
      if (!ok) throw new LuaError(results[0]);
      return results;
    }
    return {
      create,
      resume: (args) => this.#resumeCoroutine(threadIn(args), args.values.slice(1)),
      status: (args) => this.#statusOf(threadIn(args)),
      running: () => {
        if (this.#caller === this.#running.thread) return undefined;
        api.lua_pushthread(this.#caller);
        return pop(this.#caller, 1);
      },
      wrap: (args) => {
        const { value: thread } = create(args);
        return this.native(({ values }) => unwrap(this.#resumeCoroutine(thread, values)));
      },
    };
  }

  /** `coroutine.resume`. The first result says whether the coroutine ran without an error. */
  *#resumeCoroutine(thread: Untyped, args: readonly Value[]): Task<readonly Value[]> {
    const from = this.#caller;
    const state = this.#statusOf(thread);
    if (state !== "suspended") return [false, `cannot resume ${state} coroutine`];
    meter.execute(50);
    if (!this.#fengari.api.lua_checkstack(thread, args.length + 8)) throw new LuaError("too many arguments to resume");
    let status = this.#resume(thread, from, this.#pushAll(thread, args));
    while (this.#running.pause !== undefined) {
      yield; // passes the pause on to the resumer
      status = this.#resume(thread, from, 0);
    }
    if (status > YIELDED) return [false, this.#popError(thread)];
    return [true, ...this.#fengari.pop(thread, this.#fengari.api.lua_gettop(thread))];
  }

  /** `coroutine.status`. */
  #statusOf(thread: Untyped): string {
    if (thread === this.#caller) return "running";
    if (thread.status !== OK) return thread.status === YIELDED ? "suspended" : "dead";
    if (thread.ci !== thread.base_ci) return "normal"; // it has resumed another coroutine
    return this.#fengari.api.lua_gettop(thread) === 0 ? "dead" : "suspended";
  }

  #newThread(): Reference {
    this.#fengari.api.lua_newthread(this.#main).chargedSlots = 0;
    return this.#takeFromMain();
  }

  /** Makes a Lua function from a function that takes its arguments from the stack, and returns its count of results. */
  #reference(work: (thread: Untyped) => number): Value {
    this.#fengari.api.lua_pushcfunction(this.#main, work);
    return this.#takeFromMain();
  }

  /** The main thread outlives every script, so a popped slot that kept its value would keep all of a script's data. */
  #takeFromMain(): Reference {
    const [reference] = this.#fengari.pop(this.#main, 1);
    this.#main.stack[this.#main.top].setnilvalue();
    return reference as Reference;
  }
}

function* callErrorHandler(handler: Value, error: Value): Task {
  return [false, yield [handler, error]];
}
