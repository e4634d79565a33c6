// Covers the pairs of step and victim that the long run skips.
import './generation-cuts.long.test.ts';
