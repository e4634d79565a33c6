import { after, before, describe } from 'node:test';
import { createBundledCli, getStackEnv, type TestCli, testSteps } from '@colonnade/test-support/cli/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { testSecretScopes } from './secret-scopes.ts';
import { SECRET_STEPS } from './steps/secrets.ts';

describe('secret commands', () => {
  let stack: TestStack;
  let cli: TestCli;
  before(async () => {
    stack = await startTestStack();
    await stack.addMaster('salt', ['stage']);
    await createEstateWriter(stack.api).collection('shop');
    await createEstateWriter(stack.api).minion('salt', 'web-1', ['shop']);
    cli = await createBundledCli(getStackEnv(stack));
  });
  after(async () => {
    await cli?.[Symbol.asyncDispose]();
    await stack?.[Symbol.asyncDispose]();
  });

  testSteps(() => cli, SECRET_STEPS);
  describe('in several scopes', () => testSecretScopes(() => ({ cli, stack })));
});
