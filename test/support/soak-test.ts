import { type TestFn, test } from 'node:test';
import { isSoakTest } from './generated-cases.ts';

/** Adds a soak-only variation of something that another test already proves against real servers. */
export function soakTest(name: string, run: TestFn): void {
  if (isSoakTest) void test(name, run);
}
