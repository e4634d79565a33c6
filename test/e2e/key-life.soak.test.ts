// Three lives of a key, with kills at later steps too.
import './key-life.long.test.ts';
