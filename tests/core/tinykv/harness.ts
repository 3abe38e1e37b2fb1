// Helpers for the ported TinyKV tests.
//
// Multi-node tests use the public test cluster. Single-node tests use {@linkcode Member}, because they feed a node
// messages that no peer sent and put it into unreachable states. It completes each write and delivers self-addressed
// messages before the next input.
export * from "./harness/entries.ts";
export * from "./harness/member.ts";
export * from "./harness/messages.ts";
export * from "./harness/raw_node.ts";
export * from "./harness/roles.ts";
export * from "./harness/suite.ts";
export * from "./harness/views.ts";
