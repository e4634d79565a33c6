// Runs the commands on a terminal. The long test runs them in a pipe.
import './ingest.kube.long.test.ts';
