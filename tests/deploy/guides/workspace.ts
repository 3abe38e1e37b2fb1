// The directory in which one part follows the guides, and the list of what the part must remove afterwards.
//
// It is an application's project with a copy of the clone inside. Only the names of the images differ from the shipped
// files, so that the test replaces none of the user's images.
import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { VERSION } from "../../../effects/base/version.ts";
import { waitFor } from "../../support/wait.ts";
import { type Commands, readCommands } from "./commands.ts";
import { shell } from "./shell.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const COPIED = ["deno.json", "deno.lock", "import_map.json", "package.json", "mod.ts", "core", "effects", "docs"];

/** The limit for one command or one wait. A part that passes never comes near it. */
const TIMEOUT_MS = 600_000;

export interface StepResult {
  readonly step: string;
  readonly seconds: number;
  readonly note: string;
}

export interface WorkspaceOptions {
  readonly context?: string;
  readonly load?: string;
  readonly imagePrefix: string;
  readonly signal: AbortSignal;
  readonly report: (result: StepResult) => void;
}

export class Workspace {
  /** The name of the namespace and of the Compose project. */
  readonly name = `raftfold-test-${crypto.randomUUID().slice(0, 8)}`;
  readonly project = Deno.makeTempDirSync({ prefix: "raftfold-deploy-" });
  /** The working directory of the guides' commands. */
  readonly clone = `${this.project}/raftfold`;
  /** The variables of every command. Until a part creates its namespace, `kubectl` has no configuration. */
  readonly env: Record<string, string> = { COMPOSE_PROJECT_NAME: this.name, KUBECONFIG: "/dev/null" };
  readonly options: WorkspaceOptions;
  readonly commands: Commands;
  currentStep = "setting up";
  /** A command whose output explains a failure. */
  diagnosis = "true";
  readonly #cleanups = new AsyncDisposableStack();

  constructor(options: WorkspaceOptions) {
    this.options = options;
    this.#cleanups.defer(() => Deno.remove(this.project, { recursive: true }));
    for (const path of COPIED) cpSync(`${ROOT}/${path}`, `${this.clone}/${path}`, { recursive: true });
    for (const directory of ["docs/deploy", "docs/deploy/app", "docs/guides"]) {
      for (const { name } of Deno.readDirSync(`${this.clone}/${directory}`)) {
        if (/\.(md|yaml)$/.test(name)) this.edit(`${directory}/${name}`, (text) => this.#renameImages(text));
      }
    }
    this.commands = readCommands(this.clone);
  }

  /** Runs a part, and then removes what it has created, whether or not it has passed. */
  async follow(part: (workspace: Workspace) => Promise<void>): Promise<void> {
    await using _ = this.#cleanups;
    try {
      await this.run(this.commands.makeSecrets);
      await part(this);
      this.currentStep = "cleaning up";
    } catch (error) {
      console.error(await this.run(this.diagnosis).catch(String));
      throw error;
    }
  }

  /** Runs and reports one step. Its body may return a note for the report. */
  async step(step: string, body: () => Promise<string | void>): Promise<void> {
    this.currentStep = step;
    const startedAt = performance.now();
    const note = await body() ?? "";
    this.options.report({ step, seconds: Math.round((performance.now() - startedAt) / 1_000), note });
  }

  run(script: string, { cwd = this.clone, signal }: { cwd?: string; signal?: AbortSignal } = {}): Promise<string> {
    const signals = [this.options.signal, AbortSignal.timeout(TIMEOUT_MS), ...signal ? [signal] : []];
    return shell(script, { cwd, env: this.env, signal: AbortSignal.any(signals) });
  }

  /** Runs `script` when the part ends, also after an interrupt. The latest script runs first. */
  defer(script: string): void {
    this.#cleanups.defer(async () => {
      await shell(script, { cwd: this.clone, env: this.env, signal: AbortSignal.timeout(TIMEOUT_MS) });
    });
  }

  /** Waits for a condition. An exception counts as false, because commands fail while a container restarts. */
  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    let lastError = "";
    const attempt = (): Promise<boolean> =>
      condition().catch((error) => {
        this.options.signal.throwIfAborted();
        lastError = String(error);
        return false;
      });
    await waitFor(what, attempt, { timeoutMs: TIMEOUT_MS, maxPauseMs: 1_000, details: () => lastError });
  }

  /** Changes a file of the clone. */
  edit(path: string, change: (text: string) => string): void {
    Deno.writeTextFileSync(`${this.clone}/${path}`, change(Deno.readTextFileSync(`${this.clone}/${path}`)));
  }

  image(repository: "raftfold" | "app", tag = "1"): string {
    return `${this.options.imagePrefix}${this.name}-${repository}:${tag}`;
  }

  /** Removes an image from the engine when the part ends. Call it before the build. */
  deferRemoval(image: string): void {
    this.defer(`if docker image inspect ${image} >/dev/null; then docker image rm ${image}; fi`);
  }

  #renameImages(text: string): string {
    return text.replaceAll(`raftfold:${VERSION}`, this.image("raftfold")).replace(/\bapp:1\b/g, this.image("app"));
  }
}

/** Kills the program in a container, whose first process is the init process. */
export const KILL_PROGRAM = "sh -c 'kill -9 $(cat /proc/1/task/1/children)'";
