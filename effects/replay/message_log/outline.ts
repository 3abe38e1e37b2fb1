/**
 * The preliminary passes over a message log: they detect its format and collect what must be known before replaying it.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { ForeignReader } from "../foreign/foreign_reader.ts";
import { RecordingError } from "../recording/record.ts";
import { Survey } from "../safety/survey.ts";
import { type EventReader, type LogEvent, type LogFormat, SUPPORTED_FORMATS } from "./log_event.ts";
import type { DiskMode } from "./log_line.ts";
import { LogReader } from "./log_reader.ts";

/** One pass over the lines of a log. Reading a log several times avoids holding it in memory. */
export interface Pass {
  /** Whether invalid UTF-8 is an error. Other programs' logs may contain any bytes. */
  readonly isStrict: boolean;
  /** Returns false to end the pass early. */
  readonly take: (line: string) => boolean;
}

export interface LogOutline {
  readonly format: LogFormat;
  readonly isIllustration: boolean;
  /** Whether a program wrote this native log. */
  readonly isRecorded: boolean;
  readonly isStartAssumed: boolean;
  readonly disk: DiskMode;
  /** The initial voters, if the log states them. */
  readonly voters: readonly NodeId[] | undefined;
  /**
   * For a log that may be merged from per-node recordings: the line of the last input of each node's first run. A killed
   * process loses its unflushed steps, so what it sends after that line can have causes that the log lacks.
   */
  readonly recordingEnds: ReadonlyMap<NodeId, number>;
  /** One survey per cluster. The output of `go test -v` has a cluster for each test. */
  readonly surveys: readonly Survey[];
  readonly notes: readonly string[];
}

/** The illustration's work per message grows with the number of nodes. */
const MAX_INFERRED_NODES = 100;

export function noMessagesError(file: string): BadInput {
  return new BadInput(`${file}: no Raft messages found. ${SUPPORTED_FORMATS}.`);
}

/** A pass that calls `take` for each event. */
export function* readEvents(reader: EventReader, take: (event: LogEvent) => void): Generator<Pass> {
  yield {
    isStrict: reader.format === "raftfold",
    take: (line) => {
      for (const event of reader.take(line)) take(event);
      return true;
    },
  };
  reader.finish();
}

/** The first message decides the format. Without one, a log that looks native gets the native reader's error. */
function* chooseReader(file: string): Generator<Pass, LogReader | ForeignReader> {
  const [native, foreign] = [new LogReader(file), new ForeignReader()];
  let [isValidNative, looksNative] = [true, false];
  yield {
    isStrict: false,
    take: (line) => {
      try {
        if (isValidNative) native.take(line);
      } catch (error) {
        if (!(error instanceof RecordingError)) throw error;
        isValidNative = false;
      }
      looksNative ||= /^[\s[]*\{?\W?(?:nodes?|type|version|voters)["']?:/.test(line.slice(0, 100));
      if (!isValidNative) foreign.take(line);
      return native.messages + foreign.messages === 0;
    },
  };
  if (native.messages === 0 && (foreign.messages > 0 || foreign.format === "etcd-trace")) return new ForeignReader();
  if (isValidNative || looksNative || native.messages > 0) return new LogReader(file);
  throw noMessagesError(file);
}

export function* outlineLog(file: string): Generator<Pass, LogOutline> {
  const reader = yield* chooseReader(file);
  const outliner = new Outliner();
  yield* readEvents(reader, (event) => outliner.take(event));
  const { surveys, types } = outliner;
  const { format } = reader;
  const isIllustration = reader instanceof ForeignReader || reader.lacksHeader;
  const declared = reader instanceof LogReader ? reader.disk : null;
  const disk = isIllustration ? "instant" : declared ?? (types.has("Persisted") ? "logged" : "instant");
  if (isIllustration && surveys.some(({ nodes }) => nodes.size > MAX_INFERRED_NODES)) {
    throw new RecordingError(
      { file, at: 1, unit: "line" },
      `the log has more than ${MAX_INFERRED_NODES} nodes. Filter it to one Raft group`,
    );
  }
  const notes: string[] = [];
  if (reader instanceof ForeignReader) {
    const aliases = [...reader.aliases].slice(0, MAX_INFERRED_NODES).map(([id, alias]) => `${id} as ${alias}`);
    if (aliases.length > 0) notes.push(`Large node ids are shown by alias: ${aliases.join(", ")}.`);
    const tests = surveys.filter(({ nodes }) => nodes.size > 0).length;
    if (tests > 1) notes.push(`The log has ${tests} Go tests, each checked as a separate cluster.`);
  } else if (reader.lacksHeader) {
    notes.push('The log has no header such as {"nodes":[1,2,3]}, so its nodes and their states are inferred.');
  } else if (
    (types.has("RequestVote") || types.has("RequestVoteResponse")) && !types.has("Campaign") && !types.has("Tick")
  ) {
    notes.push(
      'No line starts an election, so the reducer elects no leader. Add {"node":1,"type":"Campaign"} before the vote requests of node 1.',
    );
  }
  if (disk === "logged" && declared === null) {
    notes.push(
      'The log has Persisted messages, so it must also list each node\'s own votes and acknowledgements. Put "disk":"instant" in the header to have them added.',
    );
  }
  return {
    format,
    isIllustration,
    isRecorded: declared === "logged",
    isStartAssumed: reader instanceof LogReader && reader.isStartAssumed,
    disk,
    voters: isIllustration ? undefined : outliner.voters,
    recordingEnds: format === "raftfold" && types.has("Persisted") ? outliner.lastTimedInputs : new Map(),
    surveys,
    notes,
  };
}

class Outliner {
  readonly surveys = [new Survey()];
  readonly types = new Set<string>();
  readonly lastTimedInputs = new Map<NodeId, number>();
  voters: readonly NodeId[] | undefined;
  readonly #started = new Set<NodeId>();
  #unreadableLine: number | null = null;

  take({ at, happened, line, node }: LogEvent): void {
    const survey = this.surveys[this.surveys.length - 1];
    if ("message" in happened) {
      // An unreadable last line is only a truncated file, which hides nothing that came before.
      if (this.#unreadableLine !== null) survey.markPartial(`line ${this.#unreadableLine} is unreadable`);
      if (at !== null && !survey.restarted.has(node)) this.lastTimedInputs.set(node, line);
      this.types.add(happened.message.type);
      survey.add(node, happened.message, line);
    } else if ("state" in happened) {
      const { configuration, log, term } = happened.state;
      this.voters ??= configuration.voters;
      const isFresh = term === 0 && log.last.index === 0;
      if (survey.receivers.has(node) || !isFresh) survey.restarted.add(node);
      if (!survey.receivers.has(node) && !isFresh) survey.markPartial(`node ${node} starts with existing state`);
    } else if ("marker" in happened) {
      if (happened.marker === "unreadable") this.#unreadableLine ??= line;
      else if (happened.marker === "restart") survey.restarted.add(node);
      else if (happened.marker === "start") (this.#started.has(node) ? survey.restarted : this.#started).add(node);
      else {
        if (survey.nodes.size > 0) this.surveys.push(new Survey());
        this.#started.clear();
        this.#unreadableLine = null;
      }
    }
  }
}
