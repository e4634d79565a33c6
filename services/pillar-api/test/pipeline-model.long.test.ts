// Compares random sequences of changes with the model in change-model.ts.
import { after, before, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { fromPlain } from '@colonnade/value';
import { type ChangeTestContext, checkRandomChanges } from './change-steps.ts';
import { serveFakeHooks } from './deletion-hooks.ts';
import { inProcess } from './in-process.ts';
import { checkProtectedChanges } from './protected-steps.ts';

const resources = new AsyncDisposableStack();
let context: ChangeTestContext;
let hookRuns: string[];
before(async () => {
  const env = {
    DELETION_HOOKS: 'required',
    DENIALS_PER_MINUTE: '10000',
    REQUEST_BUDGET_MS: '30000',
    LOG_LEVEL: 'warn',
  };
  const world = resources.use(await startApiWorld({ start: inProcess, env }));
  hookRuns = await serveFakeHooks(world);
  const masters = ['east', 'west'] as const;
  for (const id of masters) await world.admin.call('POST', '/masters', fromPlain({ id }));
  await world.admin.call('PUT', '/review', fromPlain({ enabled: true }), { 'if-match': '*' });
  context = { world, masters, store: resources.use(await openSqliteStore({ path: world.storePath })) };
});
after(() => resources.disposeAsync());

test('random changes by random roles match the model, and leave no trace when rejected', () =>
  checkRandomChanges(context, hookRuns));

test('random changes reach a protected minion only by approval, trust or a recorded emergency', () =>
  checkProtectedChanges(context));
