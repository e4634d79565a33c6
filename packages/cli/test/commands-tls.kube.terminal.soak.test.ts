// Runs the commands on a terminal. The long test file runs them in a pipe.
import './commands-tls.kube.long.test.ts';
