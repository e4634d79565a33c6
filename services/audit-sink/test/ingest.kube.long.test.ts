// The commands also on a terminal; the everyday file runs them in a pipe.
import './ingest.kube.test.ts';
