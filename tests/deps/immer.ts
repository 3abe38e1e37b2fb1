export * from "npm:immer@11.2.26";
