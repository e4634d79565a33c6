import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createByteBudget } from './byte-budget.ts';

let nowMs = 0;
mock.method(performance, 'now', () => nowMs);

function start() {
  const budget = createByteBudget(100);
  const outcomes: string[] = [];
  const reserve = (name: string, bytes: number) => {
    const reservation = budget.open();
    reservation.reserve(bytes).then(
      () => outcomes.push(name),
      ({ code }) => outcomes.push(`${name} ${code}`),
    );
    return reservation;
  };
  return { budget, reserve, outcomes: () => nextTurn(outcomes) };
}

test('merges are admitted in order, and one that exceeds the budget runs alone', async () => {
  const { budget, reserve, outcomes } = start();
  const first = reserve('first', 60);
  const huge = reserve('huge', 500);
  const small = reserve('small', 1);
  assert.deepEqual(await outcomes(), ['first']);
  first[Symbol.dispose]();
  assert.deepEqual(await outcomes(), ['first', 'huge']);
  huge[Symbol.dispose]();
  assert.deepEqual(await outcomes(), ['first', 'huge', 'small']);
  small[Symbol.dispose]();
  assert.equal(budget.reservedBytes(), 0);
});

test('a reply that is smaller than its estimate makes room at once', async () => {
  const { budget, reserve, outcomes } = start();
  const first = reserve('first', 90);
  reserve('second', 50);
  first.adjust(30);
  assert.deepEqual(await outcomes(), ['first', 'second']);
  assert.equal(budget.reservedBytes(), 80);
});

test('a request that gives up leaves the queue, and its wait is reported', async () => {
  const { budget, reserve, outcomes } = start();
  reserve('first', 60);
  const late = reserve('late', 60);
  reserve('small', 10);
  const emptied = budget.waitForEmptyQueue();
  nowMs += 700;
  assert.equal(budget.longestWaitMs(), 700);
  assert.equal(await Promise.race([emptied, nextTurn('still waiting')]), 'still waiting');
  late[Symbol.dispose]();
  await emptied;
  assert.deepEqual(await outcomes(), ['first', 'late unavailable', 'small']);
  assert.equal(budget.longestWaitMs(), 700);
  await assert.rejects(late.reserve(1), { code: 'unavailable' });
  assert.equal(budget.reservedBytes(), 70);
});
