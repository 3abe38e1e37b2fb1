export { fromJS, List, Map, OrderedMap, OrderedSet, Record, Set, Stack } from "npm:immutable@5.2.1";
