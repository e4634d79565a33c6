import { after, before, describe } from 'node:test';
import { createBundledCli, getStackEnv, type TestCli, testSteps } from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { testOutlines } from './outlines.ts';
import { testSecretScopes } from './secret-scopes.ts';
import { PILLAR_STEPS } from './steps/pillars.ts';
import { SECRET_STEPS } from './steps/secrets.ts';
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
  describe('for lookup secrets', () => {
    before(() => cli.pipe(['master', 'set', 'salt', '--env', 'stage']));
    testSteps(() => cli, SECRET_STEPS);
    describe('in several scopes', () => testSecretScopes(() => ({ cli, stack })));
  });
});
