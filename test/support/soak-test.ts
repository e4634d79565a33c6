import { type TestFn, test } from 'node:test';
import { isSoakTest } from './generated-cases.ts';

/** Adds a variation of a claim that another test proves on the real thing. The soak run takes each file that has one. */
export function soakTest(name: string, run: TestFn): void {
  if (isSoakTest) void test(name, run);
}
