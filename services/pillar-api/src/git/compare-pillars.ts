import { isWholeSecret, quantity } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { type Value, valuesIdentical } from '@colonnade/value';
import { mapMarkers, markerOf, showPath, tagOf } from '@colonnade/value/outline';
import { planRecord } from '../bulk/plan.ts';
import { type Planned, recordOf } from '../bulk/planned.ts';
import type { Estate } from '../estate/estate.ts';
import { resolveTarget } from '../estate/target.ts';
import { secretOutline } from '../secrets/sealed-ids.ts';
import { planAssembled } from './assemble.ts';
import type { Tree } from './compare-collections.ts';
import { attempt, type Comparison, type Difference, invalid, MissingSecret, notOwned } from './comparison.ts';
import { findDrift } from './drift.ts';
import { type FileOf, isInList, pillarForm, targetOfScope } from './file-form.ts';
import { findOrigins, type PillarAsk } from './origins.ts';
import { placeOf } from './owned-estate.ts';
import { createOwnership } from './ownership.ts';
import type { Lined } from './read-files.ts';
import { fieldAt, standsFor } from './secret-markers.ts';

type File = FileOf<'pillar'>;

export async function comparePillars(
  comparison: Comparison,
  store: Estate['store'],
  files: readonly Lined<File>[],
  tree: Tree,
) {
  const { estate, moves, planning } = comparison;
  const isOwned = createOwnership(estate.owns, tree.values());
  const pillarsWithoutFile = new Map(estate.pillars);
  for (const { line, record } of files) {
    const { scope, name, hidden } = record;
    const moved = moves.pillars.get(placeOf(scope, name));
    const previousKey = moved ? placeOf(moved.scope, moved.pillar.name) : placeOf(scope, name);
    const existing = estate.pillars.get(previousKey)?.pillar;
    pillarsWithoutFile.delete(previousKey);
    const before = existing && pillarForm(existing);
    const form = existing?.isSecret ? withoutOwnIds(record.form, existing) : record.form;
    if (!moved && before?.hidden === hidden && valuesIdentical(before.form, form)) continue;
    await attempt(comparison, { line, scope, name }, async () => {
      if (!isOwned(scope)) throw notOwned();
      const target = await resolveTarget(planning.lookup, targetOfScope(scope), planning.principal.sub);
      const subject = { scope, pillar: { name, pillarenv: target.pillarenv } };
      const request = { file: { ...record, form }, place: { ...target, name }, found: existing };
      try {
        const plan = await planPillar(comparison, request, moved !== undefined);
        if (plan.planned.change === undefined) return;
        const sides = {
          before: before?.form,
          after: form,
          hidden: [before?.hidden ?? hidden, hidden] as const,
        };
        comparison.differences.push({
          ...subject,
          ...plan,
          ...sides,
          line,
          stored: existing,
          movedFrom: moved?.scope,
        });
      } catch (error) {
        if (!(error instanceof MissingSecret) || moved) throw error;
        const drift = await findDrift(store, estate, comparison.baseline, [subject]).next();
        if (drift.done || (existing === undefined && !drift.value.wasMoved)) throw error;
        const { detail, wasMoved } = drift.value;
        const advice = wasMoved ? '. Run "colonnade pull" first' : '';
        comparison.problems.push({ code: 'drift', line, detail: detail + advice });
      }
    });
  }
  let hiddenCount = 0;
  for (const { scope, pillar } of pillarsWithoutFile.values()) {
    const { form, hidden } = pillarForm(pillar);
    if (hidden) hiddenCount += 1;
    await attempt(comparison, { scope }, async () => {
      if (hidden && scope.kind === 'collection' && !tree.has(scope.id))
        throw invalid(
          `it has no file, but still contains the hidden pillar ${showPath([], pillar.name)}; delete that pillar first`,
        );
      if (hidden) return;
      const planned = planDeletion(pillar);
      await planning.check(recordOf(planned));
      comparison.differences.push({
        scope,
        pillar,
        line: undefined,
        planned,
        stored: pillar,
        before: form,
        after: undefined,
      });
    });
  }
  if (hiddenCount > 0)
    comparison.notes.push(
      `The files omit ${quantity(hiddenCount, 'hidden pillar')}. Hidden pillars are kept until you run "colonnade pillar delete".`,
    );
}

/** Outside a list, naming a stored secret by its ID means the same as `!secret`. */
function withoutOwnIds(form: Value, stored: PillarRecord): Value {
  return mapMarkers(form, (located) =>
    located.tag === '!sealed' &&
    !isInList(located.path) &&
    standsFor(located, fieldAt(secretOutline(stored), located.path))
      ? markerOf('!secret', null)
      : located.marker,
  );
}

async function planPillar(
  comparison: Comparison,
  request: PillarAsk,
  isMoved: boolean,
): Promise<Pick<Difference, 'planned' | 'origins' | 'assembly'>> {
  const { scope, name, form, hidden } = request.file;
  const isWhole = request.found !== undefined && isWholeSecret(request.found);
  if (isWhole && (hidden || (tagOf(form) !== '!secret' && tagOf(form) !== '!sealed')))
    throw invalid(
      'it is encrypted as a whole, so its value in the file must be just !secret; to change that, run "colonnade pillar unseal"',
    );
  const origins = await findOrigins(comparison, request);
  if (isMoved || origins.some(({ op }) => op !== 'keep'))
    return { ...(await planAssembled(comparison, request, origins)), origins };
  const record = { kind: 'pillar', ...targetOfScope(scope), name, outline: form, hidden } as const;
  return { planned: await planRecord(comparison.planning, record), origins };
}

function planDeletion(pillar: PillarRecord): Planned {
  const { pid, tick: expectTick, pillarenv, name, isSecret } = pillar;
  const change = { kind: 'pillar.delete', pid, expectTick } as const;
  return { kind: 'pillar', key: `${pillarenv} ${name}`, stored: pillar, isSecret, change };
}
