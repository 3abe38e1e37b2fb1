// `deno task test:2aa` runs this file: the 26 tests of TinyKV's `make project2aa`, two of which later moved to 2AB.
import "./paper_2aa_test.ts";
import "./paper_2ab_test.ts";
import "./raft_2aa_test.ts";
import "./raft_2ab_test.ts";
