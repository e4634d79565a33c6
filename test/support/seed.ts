import process from 'node:process';

const FIXED_SEED = '1';

/**
 * The seed for all generated cases. It is fixed so that only a code change can break a build. The soak run picks a
 * fresh one, which COLONNADE_TEST_SEED can repeat.
 */
export const seed = Number(process.env.COLONNADE_TEST_SEED ?? process.env.FUZZ_SEED ?? FIXED_SEED);
