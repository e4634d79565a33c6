import process from 'node:process';

const file = process.argv[1] ?? '';

/** Whether this is the soak run, or a file named `*.soak.test.ts` that runs by itself. */
export const isSoakTest = process.env.COLONNADE_TEST_SOAK === '1' || file.endsWith('.soak.test.ts');

/** The share of all cases that other runs take. */
const SAMPLE = 1 / 20;

/**
 * How many cases a test generates: all of them in the soak run, and a twentieth in other runs.
 * @param all a whole number
 * @param atLeast the smallest sample that still meets each kind of case
 */
export function generatedCases(all: number, atLeast = 0): number {
  return isSoakTest ? all : Math.min(all, Math.max(atLeast, Math.ceil(all * SAMPLE)));
}
