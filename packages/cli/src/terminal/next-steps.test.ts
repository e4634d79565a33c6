import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadCommands } from '../index.ts';
import { parseCommandLine } from './command-line.ts';
import { getNextStepSuggester } from './next-steps.ts';

async function getNextStep(line: string): Promise<string | undefined> {
  const parsed = await parseCommandLine(await loadCommands(), '0', line.split(' '));
  const { command, input, globals } = parsed ?? assert.fail();
  return getNextStepSuggester(command, input, globals)({});
}

test('the next step goes to the same installation', async () => {
  const rewrap = 'colonnade key rewrap pillars --wait';
  assert.equal(await getNextStep('key rotate pillars'), rewrap);
  assert.equal(
    await getNextStep('key rotate pillars --profile test --url https://a.example'),
    `${rewrap} --profile test --url https://a.example`,
  );
});

test("logging in with a new token does not replace its creator's profile", async () => {
  assert.equal(
    await getNextStep('token create bot --role viewer --profile admin'),
    'colonnade login --profile NAME --url URL --token-file FILE',
  );
});

test("a minion's ID is quoted for the shell", async () => {
  assert.equal(
    await getNextStep("minion set east a'$(b)"),
    String.raw`colonnade explain 'a'\''$(b)' --master east`,
  );
});
