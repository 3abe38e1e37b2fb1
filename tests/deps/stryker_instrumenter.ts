export * from "npm:@stryker-mutator/instrumenter@9.6.1";
