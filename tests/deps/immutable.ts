export * from "npm:immutable@5.2.1";
