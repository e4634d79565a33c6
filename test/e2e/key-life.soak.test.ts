// Runs three key lifecycles, with kills at later steps too.
import './key-life.long.test.ts';
