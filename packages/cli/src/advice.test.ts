import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inferReasonFromMessage } from '@colonnade/api-client/legacy-reasons';
import { ColonnadeError, ERROR_CODES, type ErrorCode } from '@colonnade/contracts';
import { getErrorAdvice } from './advice.ts';
import { loadCommands } from './commands.ts';
import { usageError, usageErrorWithoutHelp } from './errors.ts';

const COMMANDS = await loadCommands();

const hasCommand = (commandName: string) => COMMANDS.some(({ path }) => path.join(' ') === commandName);
/** Replaces the message, to prove that the advice depends only on the reason. */
const getApiAdvice = (command: string, code: ErrorCode, message = '') =>
  getErrorAdvice(new ColonnadeError(code, 'reworded', inferReasonFromMessage(message)), {
    command,
    isFromApi: true,
    hasCommand,
  });

test('gives advice only when it applies to the error', () => {
  assert.equal(getApiAdvice('generation run', 'conflict'), undefined);
  assert.match(
    getApiAdvice('minion delete', 'conflict', 'the minion has pillars') ?? '',
    /pillar list --minion/u,
  );
  assert.equal(getApiAdvice('pillar set', 'misconfigured'), undefined);
  assert.equal(getApiAdvice('pillar get', 'not_found', 'there is no such version'), undefined);
  assert.match(getApiAdvice('pillar get', 'not_found', 'no such collection') ?? '', /collection list$/u);
  assert.match(getApiAdvice('import', 'secret_immutable') ?? '', /--replace-secrets/u);
  assert.doesNotMatch(getApiAdvice('subscription set', 'bus_unavailable') ?? '', /nkey/u);
  assert.match(
    getApiAdvice('pillar reveal', 'forbidden', 'this needs an API token of your own') ?? '',
    /token create/u,
  );
  assert.match(
    getApiAdvice('minion set', 'unprocessable', 'collections.0: no such collection') ?? '',
    /collection list$/u,
  );
  const localContext = { command: 'pillar get', isFromApi: false, hasCommand };
  assert.equal(getErrorAdvice(usageError('give a target'), localContext), 'see colonnade pillar get --help');
  assert.equal(getErrorAdvice(usageErrorWithoutHelp('not confirmed'), localContext), undefined);
});

test('advice for event errors blames neither roles nor NATS', () => {
  assert.equal(
    getApiAdvice('events publish', 'forbidden', 'type: the service may not publish it.'),
    undefined,
  );
  assert.doesNotMatch(
    getApiAdvice('events receive', 'bus_unavailable', 'the exchange does not answer') ?? '',
    /NATS/u,
  );
});

test("a forbidden minion environment is not blamed on the caller's role", () => {
  const advice = getApiAdvice(
    'explain',
    'forbidden',
    'GET /explain: 403 the pillarenv is not meant for this minion',
  );
  assert.match(advice ?? '', /^leave out --pillarenv.*colonnade task get/u);
});

test('a token for inventories is not sent to whoami, which it cannot run', () => {
  const error = new ColonnadeError('forbidden', 'reworded', { reason: 'only_inventories' });
  assert.equal(
    getErrorAdvice(error, { command: 'whoami', isFromApi: true, hasCommand }),
    'use another token for this',
  );
});

test('every command mentioned in advice exists', () => {
  const advice = ERROR_CODES.map((code) => getApiAdvice('pillar set', code)).join('.');
  for (const [, commandName = ''] of advice.matchAll(/colonnade ([a-z ]+)/gu))
    assert.ok(hasCommand(commandName), commandName);
});
