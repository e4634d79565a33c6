// Runs the random changes of change-steps.ts against a protected minion.
import assert from 'node:assert/strict';
import { generatedCases } from '../../../test/support/generated-cases.ts';
import { fc } from '../../../test/support/property.ts';
import { createSecretWatch, findTouched } from './change-model.ts';
import {
  anyStep,
  createClients,
  KINDS,
  openScene,
  RIGHTS,
  type Stage,
  type Step,
  step,
} from './change-steps.ts';
import { plain, sendPlain } from './support.ts';

const WAYS = ['route', 'force', 'import', 'proposal', 'approval', 'emergency'] as const;

const anyProtectedStep = fc
  .tuple(anyStep, fc.constantFrom(...WAYS))
  .map(([one, way]): Step => ({ ...one, way }));

/** Steps that every run includes: each kind of change without approval, each way to write, and a trusted deletion. */
const EXAMPLE = [
  ...KINDS.map((kind) => step('admin', kind, 'app_motd', 1)),
  ...WAYS.map((way, at): Step => ({ ...step('admin', 'write', 'app_motd', at), way })),
  { ...step('editor', 'write', 'app_motd', 0), way: 'emergency' } as const,
  step('ofMinions', 'renameMinion', 'main', 1),
  step('editor', 'deleteMinion', 'main', 1),
  step('ofMinions', 'deleteMinion', 'main', 1),
];

export async function checkProtectedChanges(stage: Stage): Promise<void> {
  const { world } = stage;
  const clients = await createClients(world);
  const guard = { approver: await world.as(['viewer'], 'lead'), trusted: ['remover:deletions'] };
  const readLatest = async () => {
    const { items } = plain(await sendPlain(world.admin, 'GET', '/proposals?limit=1'));
    return (items as { id: string; state: string; approvals: unknown[] }[])[0];
  };
  const passed = new Set<string>();
  const run = async (steps: Step[]) => {
    const scene = await openScene(stage, guard);
    const watchSecrets = createSecretWatch();
    let before = await scene.read();
    for (const one of steps) {
      const earlier = await readLatest();
      const { isAccepted } = await scene.take(one, clients[one.role]);
      const after = await scene.read();
      if (!isAccepted) assert.deepEqual(after, before, 'a refused change has left a trace');
      watchSecrets(before, after, RIGHTS[one.role]);
      const { removed, changed } = findTouched(before, after, scene.guarded);
      before = after;
      if (changed.length + removed.length === 0) continue;
      if (changed.length === 0 && one.role === 'ofMinions') {
        passed.add('trust');
        continue;
      }
      const record = await readLatest();
      const isApproved = one.way === 'approval' && record?.state === 'applied' && record.approvals.length > 0;
      const isEmergency = one.way === 'emergency' && one.role === 'admin' && record?.state === 'overridden';
      assert.ok(
        record?.id !== earlier?.id && (isApproved || isEmergency),
        `${[...changed, ...removed]} changed without review: ${JSON.stringify(one)}`,
      );
      passed.add(one.way);
    }
  };
  await fc.assert(fc.asyncProperty(fc.array(anyProtectedStep, { minLength: 12, maxLength: 12 }), run), {
    examples: [[EXAMPLE]],
    numRuns: 1 + generatedCases(20, 3),
    endOnFailure: true,
  });
  assert.deepEqual(passed, new Set(['approval', 'emergency', 'trust']));
}
