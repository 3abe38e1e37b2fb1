export * from "npm:bullmq@6.9.0";
