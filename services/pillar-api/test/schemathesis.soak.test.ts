// Runs the long test with the boundary values of every field and more random requests.
import './schemathesis.long.test.ts';
