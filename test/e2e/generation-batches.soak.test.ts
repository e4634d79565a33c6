// Kills at the places that the long run leaves out.
import './generation-batches.long.test.ts';
