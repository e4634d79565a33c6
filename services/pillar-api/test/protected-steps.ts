// Runs the random changes of change-steps.ts against a protected minion.
import assert from 'node:assert/strict';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { fc } from '@colonnade/test-support/property';
import { createSecretLeakCheck, findTouchedMinions } from './change-model.ts';
import {
  arbitraryStep,
  buildStep,
  CHANGE_KINDS,
  type ChangeStep,
  type ChangeTestContext,
  createClients,
  createScenario,
  RIGHTS_BY_ROLE,
} from './change-steps.ts';

const MODES = ['route', 'force', 'import', 'proposal', 'approval', 'emergency'] as const;

const arbitraryProtectedStep = fc
  .tuple(arbitraryStep, fc.constantFrom(...MODES))
  .map(([step, mode]): ChangeStep => ({ ...step, way: mode }));

/** Steps that every run includes: each kind of change without approval, each way to write, and a trusted deletion. */
const EXAMPLE_STEPS = [
  ...CHANGE_KINDS.map((kind) => buildStep('admin', kind, 'app_motd', 1)),
  ...MODES.map(
    (mode, index): ChangeStep => ({ ...buildStep('admin', 'write', 'app_motd', index), way: mode }),
  ),
  { ...buildStep('editor', 'write', 'app_motd', 0), way: 'emergency' } as const,
  buildStep('ofMinions', 'renameMinion', 'main', 1),
  buildStep('editor', 'deleteMinion', 'main', 1),
  buildStep('ofMinions', 'deleteMinion', 'main', 1),
];

export async function checkProtectedChanges(context: ChangeTestContext): Promise<void> {
  const { world } = context;
  const clients = await createClients(world);
  const guard = { approver: await world.createClient(['viewer'], 'lead'), trusted: ['remover:deletions'] };
  const readLatest = async () => {
    const { items } = toPlainBody(await sendPlain(world.admin, 'GET', '/proposals?limit=1'));
    return (items as { id: string; state: string; approvals: unknown[] }[])[0];
  };
  const exercisedModes = new Set<string>();
  const run = async (steps: ChangeStep[]) => {
    const scenario = await createScenario(context, guard);
    const assertNoLeaks = createSecretLeakCheck();
    let before = await scenario.read();
    for (const step of steps) {
      const previousProposal = await readLatest();
      const { isAccepted } = await scenario.runStep(step, clients[step.role]);
      const after = await scenario.read();
      if (!isAccepted) assert.deepEqual(after, before, 'a refused change has left a trace');
      assertNoLeaks(before, after, RIGHTS_BY_ROLE[step.role]);
      const { removed, changed } = findTouchedMinions(before, after, scenario.protectedCollection);
      before = after;
      if (changed.length + removed.length === 0) continue;
      if (changed.length === 0 && step.role === 'ofMinions') {
        exercisedModes.add('trust');
        continue;
      }
      const record = await readLatest();
      const isApproved =
        step.way === 'approval' && record?.state === 'applied' && record.approvals.length > 0;
      const isEmergency = step.way === 'emergency' && step.role === 'admin' && record?.state === 'overridden';
      assert.ok(
        record?.id !== previousProposal?.id && (isApproved || isEmergency),
        `${[...changed, ...removed]} changed without review: ${JSON.stringify(step)}`,
      );
      exercisedModes.add(step.way);
    }
  };
  await fc.assert(fc.asyncProperty(fc.array(arbitraryProtectedStep, { minLength: 12, maxLength: 12 }), run), {
    examples: [[EXAMPLE_STEPS]],
    numRuns: 1 + getCaseCount(20, 3),
    endOnFailure: true,
  });
  assert.deepEqual(exercisedModes, new Set(['approval', 'emergency', 'trust']));
}
