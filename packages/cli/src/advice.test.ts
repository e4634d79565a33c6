import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ColonnadeError,
  ERROR_CODES,
  type ErrorCode,
  type ErrorOptions,
  missingRecordErrorOptions,
} from '@colonnade/contracts';
import { getErrorAdvice } from './advice.ts';
import { loadCommands } from './commands.ts';
import { usageError, usageErrorWithoutHelp } from './errors.ts';

const COMMANDS = await loadCommands();

const hasCommand = (commandName: string) => COMMANDS.some(({ path }) => path.join(' ') === commandName);
const MISSING_COLLECTION = missingRecordErrorOptions('collection');
const getApiAdvice = (command: string, code: ErrorCode, options?: ErrorOptions) =>
  getErrorAdvice(new ColonnadeError(code, 'reworded', options), {
    command,
    isFromApi: true,
    hasCommand,
  });

test('gives advice only when it applies to the error', () => {
  assert.equal(getApiAdvice('generation run', 'conflict'), undefined);
  assert.match(
    getApiAdvice('minion delete', 'conflict', {
      reason: 'in_use',
      details: { kind: 'minion', obstacle: 'pillars', summary: '' },
    }) ?? '',
    /pillar list --minion/u,
  );
  assert.match(getApiAdvice('master create', 'already_exists') ?? '', /^change the existing one/u);
  assert.match(getApiAdvice('ca create', 'already_exists') ?? '', /^choose another name/u);
  assert.equal(getApiAdvice('pillar set', 'misconfigured'), undefined);
  assert.equal(getApiAdvice('pillar get', 'not_found', missingRecordErrorOptions('version')), undefined);
  assert.match(getApiAdvice('pillar get', 'not_found', MISSING_COLLECTION) ?? '', /collection list$/u);
  assert.match(getApiAdvice('import', 'secret_immutable') ?? '', /--replace-secrets/u);
  assert.doesNotMatch(getApiAdvice('subscription set', 'bus_unavailable') ?? '', /nkey/u);
  assert.match(
    getApiAdvice('pillar reveal', 'forbidden', { reason: 'needs_api_token' }) ?? '',
    /token create/u,
  );
  assert.match(getApiAdvice('minion set', 'unprocessable', MISSING_COLLECTION) ?? '', /collection list$/u);
  const localContext = { command: 'pillar get', isFromApi: false, hasCommand };
  assert.equal(getErrorAdvice(usageError('give a target'), localContext), 'see colonnade pillar get --help');
  assert.equal(getErrorAdvice(usageErrorWithoutHelp('not confirmed'), localContext), undefined);
});

test('advice for event errors blames neither roles nor NATS', () => {
  assert.equal(getApiAdvice('events publish', 'forbidden', { reason: 'event_type_refused' }), undefined);
  assert.doesNotMatch(
    getApiAdvice('events receive', 'bus_unavailable', { reason: 'exchange_down' }) ?? '',
    /NATS/u,
  );
});

test("a forbidden minion environment is not blamed on the caller's role", () => {
  const advice = getApiAdvice('explain', 'forbidden', { reason: 'foreign_pillarenv' });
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

test('advice about a service names commands that show services', () => {
  const error = new ColonnadeError('unknown_minion', 'reworded');
  const context = { command: 'explain', isFromApi: true, hasCommand };
  assert.match(getErrorAdvice(error, { ...context, namesService: true }) ?? '', /service list/u);
  assert.match(getErrorAdvice(error, context) ?? '', /minion list/u);
  const details = { kind: 'service', obstacle: 'pillars', summary: '' };
  assert.match(
    getApiAdvice('service delete', 'conflict', { reason: 'in_use', details }) ?? '',
    /pillar list --minion ID --master _services/u,
  );
});
