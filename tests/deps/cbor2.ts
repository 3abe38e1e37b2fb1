export * from "npm:cbor2@2.4.1";
