import type { TestContext } from 'node:test';

/** Stops the date and the monotonic clock, so that `t.mock.timers.tick` advances both. */
export function mockClocks(t: TestContext): void {
  const startMs = Math.ceil(performance.now());
  t.mock.timers.enable({ apis: ['Date'] });
  t.mock.method(performance, 'now', () => startMs + Date.now());
}
