// The commands on a terminal. The long file runs them in a pipe.
import './commands-tls.kube.long.test.ts';
