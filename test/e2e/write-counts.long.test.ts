// What a lone write waits for. Each added step slows down every write.
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import { auditSubject, kmsChangeSecretFields, kmsSeal } from '@colonnade/contracts';
import { type CountedStack, startCountedStack } from '@colonnade/test-support/counted-stack';
import { createEstateWriter } from '@colonnade/test-support/stack';
import type { ValueObject } from '@colonnade/value';

const RECORD = `sync ${auditSubject('pillar-api')}`;
const PLAIN_WRITE = [RECORD, 'sync store', RECORD];
let world: CountedStack;

before(async () => {
  world = await startCountedStack();
  await createEstateWriter(world.api).collection('web');
});
after(() => world[Symbol.asyncDispose]());

const create = (content: ValueObject) => () =>
  world.api.call('POST', '/pillars', {
    tgt_type: 'collection',
    collection_id: 'web',
    name: randomUUID(),
    ...content,
  });

test('a write waits for its commit and its two audit records', () =>
  world.assertWaitsFor(PLAIN_WRITE, create({ value: 'x' })));

test('a new secret adds one request to crypto-kms', () =>
  world.assertWaitsFor([...PLAIN_WRITE, `nats ${kmsSeal.subject}`], create({ value: 'x', is_secret: true })));

test('so do new secret fields', () =>
  world.assertWaitsFor(
    [...PLAIN_WRITE, `nats ${kmsChangeSecretFields.subject}`],
    create({ outline: { user: 'app', password: { '!secret': 'x' } } }),
  ));
