import process from 'node:process';

const FIXED_SEED = '1';

/**
 * The seed of all generated cases. It is fixed, so that a build fails only because of a change. The soak run draws a
 * fresh one, and COLONNADE_TEST_SEED repeats that.
 */
export const seed = Number(process.env.COLONNADE_TEST_SEED ?? process.env.FUZZ_SEED ?? FIXED_SEED);
