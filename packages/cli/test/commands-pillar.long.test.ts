import { after, before, describe } from 'node:test';
import { createBundledCli, getStackEnv, type TestCli, testSteps } from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { testOutlines } from './outlines.ts';
import { PILLAR_STEPS } from './steps/pillars.ts';
import { testTerminalOutput } from './terminal-output.ts';

describe('pillar commands', () => {
  let stack: TestStack;
  let cli: TestCli;
  before(async () => {
    stack = await startTestStack();
    await stack.addMaster('salt');
    await createEstateWriter(stack.api).collection('shop');
    await createEstateWriter(stack.api).minion('salt', 'web-1', ['shop']);
    cli = await createBundledCli(getStackEnv(stack));
  });
  after(async () => {
    await cli?.[Symbol.asyncDispose]();
    await stack?.[Symbol.asyncDispose]();
  });

  testSteps(() => cli, PILLAR_STEPS);
  describe('with outlines', () => testOutlines(() => cli));
  describe('for a person', () => testTerminalOutput(() => ({ cli, stack })));
});
