// The pairs of step and victim that the long run leaves out.
import './generation-cuts.long.test.ts';
