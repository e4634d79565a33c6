import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AffectedTarget, ColonnadeError } from '@colonnade/contracts';
import { mayTouchMinions } from './compile.ts';

type Page = { minions: unknown[]; next?: string };

/** Returns the answer, and how many of the replies it took. */
async function ask(touched: AffectedTarget[], replies: (Page | Error)[]): Promise<[boolean, number]> {
  let requests = 0;
  const request = async () => {
    const reply = replies[requests++] ?? { minions: [] };
    if (reply instanceof Error) throw reply;
    return reply;
  };
  return [await mayTouchMinions({ request } as never, touched), requests];
}

const collection = (id: string): AffectedTarget => ({ kind: 'collection', id });

test('asks about each collection once, and stops at the first minion', async () => {
  assert.deepEqual(await ask(['a', 'a', 'b'].map(collection), []), [false, 2]);
  assert.deepEqual(await ask(['a', 'b'].map(collection), [{ minions: [{}], next: 'x' }]), [true, 1]);
});

test('an empty page is not the last', async () => {
  assert.deepEqual(await ask([collection('a')], [{ minions: [], next: 'x' }, { minions: [{}] }]), [true, 2]);
});

test('a named minion counts even if it has been deleted', async () => {
  assert.deepEqual(await ask([collection('a'), { kind: 'minion', master: 'east', id: 'gone' }], []), [
    true,
    0,
  ]);
});

test('a change counts if pillar-api cannot say whom it touches', async () => {
  assert.deepEqual(await ask([collection('a')], [new ColonnadeError('unavailable', 'down')]), [true, 1]);
});

test('very many targets count without being asked about', async () => {
  const targets = Array.from({ length: 100 }, (_, index) => collection(`c${index}`));
  assert.deepEqual(await ask(targets, []), [true, 0]);
});
