// The commands on a terminal. The long file runs them in a pipe.
import './ingest.kube.long.test.ts';
