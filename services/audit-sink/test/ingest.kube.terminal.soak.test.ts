// Runs the commands in a terminal. The long test runs them with piped output.
import './ingest.kube.long.test.ts';
