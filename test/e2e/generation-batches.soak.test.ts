// Kills hook-runner at the points that the long run skips.
import './generation-batches.long.test.ts';
