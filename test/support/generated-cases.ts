import process from 'node:process';

const file = process.argv[1] ?? '';

/** Whether this is the soak run, or a `*.soak.test.ts` file run on its own. */
export const isSoakTest = process.env.COLONNADE_TEST_SOAK === '1' || file.endsWith('.soak.test.ts');

/** The fraction of cases to run outside the soak run. */
const SAMPLE_FRACTION = 1 / 20;

/**
 * Returns how many cases a test should generate: all of them in the soak run, and a twentieth otherwise.
 * @param total a whole number
 * @param minimum the smallest sample that still covers each kind of case
 */
export function getCaseCount(total: number, minimum = 0): number {
  return isSoakTest ? total : Math.min(total, Math.max(minimum, Math.ceil(total * SAMPLE_FRACTION)));
}
