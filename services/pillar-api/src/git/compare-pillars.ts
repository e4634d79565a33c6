import { isLookupSecret, isWholeSecret } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { assertValidOutline } from '@colonnade/merge';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import { type Value, valuesEqualWithKeyOrder } from '@colonnade/value';
import { createMarker, describeFieldPath, getMarkerTag, mapMarkers } from '@colonnade/value/outline';
import { planRecord } from '../bulk/plan.ts';
import { type PlannedRecord, toRecordChange } from '../bulk/planned-record.ts';
import { getWrittenPid } from '../effects/simulate-mutations.ts';
import type { Estate } from '../estate/estate.ts';
import { resolveTarget } from '../estate/target.ts';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import { planPillarFromSecretOrigins } from './assemble.ts';
import type { DesiredCollections } from './compare-collections.ts';
import {
  type ComparisonContext,
  createInvalidFileError,
  createNotOwnedError,
  type FileDifference,
  MissingSecret,
  tryCompareRecord,
} from './comparison.ts';
import { findDrift } from './drift.ts';
import { type FileRecordByKind, isPathInsideList, toImportTarget, toPillarFileForm } from './file-form.ts';
import { wasInAppliedCommit } from './kept-pillars.ts';
import { toScopedPillarKey } from './owned-estate.ts';
import { createOwnershipCheck } from './ownership.ts';
import { createPlainValueCheck, RefusedPlainValue } from './plain-values.ts';
import type { RecordWithLine } from './read-files.ts';
import { getFieldAt, matchesStoredMarker } from './secret-markers.ts';
import { findSecretOrigins, type PillarPlanRequest } from './secret-origins.ts';

type File = FileRecordByKind<'pillar'>;

export async function comparePillars(
  comparison: ComparisonContext,
  store: Estate['store'],
  files: readonly RecordWithLine<File>[],
  tree: DesiredCollections,
) {
  const { estate, repository, moves, planning, hiddenPids, kept } = comparison;
  const isOwned = createOwnershipCheck(estate.owns, tree.values());
  const checkPlainValues = createPlainValueCheck(comparison, store);
  const pillarsWithoutFile = new Map(estate.pillars);
  for (const { line, record } of files) {
    await yieldIfBusy();
    const { scope, name, hidden } = record;
    const moved = moves.pillars.get(toScopedPillarKey(scope, name));
    const previousKey = moved
      ? toScopedPillarKey(moved.scope, moved.pillar.name)
      : toScopedPillarKey(scope, name);
    const existing = estate.pillars.get(previousKey)?.pillar;
    pillarsWithoutFile.delete(previousKey);
    if (hidden && existing) hiddenPids.add(existing.pid);
    const before = existing && toPillarFileForm(existing);
    const form = existing?.isSecret ? withoutOwnIds(record.form, existing) : record.form;
    if (!moved && before?.hidden === hidden && valuesEqualWithKeyOrder(before.form, form)) continue;
    await tryCompareRecord(comparison, { line, scope, name }, async () => {
      if (!isOwned(scope)) throw createNotOwnedError();
      const target = await resolveTarget(planning.lookup, toImportTarget(scope), planning.principal.sub);
      const subject = { scope, pillar: { name, pillarenv: target.pillarenv } };
      const request = { file: { ...record, form }, address: { ...target, name }, existing };
      try {
        assertValidOutline(form);
        await checkPlainValues(request);
        const plan = await planPillar(comparison, request, moved !== undefined);
        if (plan.planned.change === undefined) return;
        const pid = getWrittenPid(plan.planned.change);
        if (hidden && pid !== undefined) hiddenPids.add(pid);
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
        const isPlain = error instanceof RefusedPlainValue;
        if (!(isPlain || error instanceof MissingSecret) || moved) throw error;
        const drift = await findDrift(store, estate, comparison.baseline, [subject]).next();
        if (drift.done || (existing === undefined && !drift.value.wasMoved && !isPlain)) throw error;
        const { detail, wasMoved } = drift.value;
        const advice = wasMoved || isPlain ? '. Run "colonnade pull" first' : '';
        comparison.problems.push({ code: 'drift', line, detail: detail + advice });
      }
    });
  }
  for (const { scope, pillar } of pillarsWithoutFile.values()) {
    const { form, hidden } = toPillarFileForm(pillar);
    const isKept =
      hidden && !(isLookupSecret(pillar) && (await wasInAppliedCommit(store, repository, pillar)));
    if (isKept) kept.push({ scope, pillar });
    await tryCompareRecord(comparison, { scope }, async () => {
      if (isKept && scope.kind === 'collection' && !tree.has(scope.id))
        throw createInvalidFileError(
          `it has no file, but still contains the hidden pillar ${describeFieldPath([], pillar.name)}; delete that pillar first`,
        );
      if (isKept) return;
      const planned = planDeletion(pillar);
      await planning.check(toRecordChange(planned));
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
  kept.sort((a, b) => Number(isLookupSecret(b.pillar)) - Number(isLookupSecret(a.pillar)));
}

/** Outside a list, naming a stored secret by its ID means the same as `!secret`. */
function withoutOwnIds(form: Value, stored: PillarRecord): Value {
  return mapMarkers(form, (located) =>
    located.tag === '!sealed' &&
    !isPathInsideList(located.path) &&
    matchesStoredMarker(located, getFieldAt(getSealedIdOutline(stored), located.path))
      ? createMarker('!secret', null)
      : located.marker,
  );
}

async function planPillar(
  comparison: ComparisonContext,
  request: PillarPlanRequest,
  isMoved: boolean,
): Promise<Pick<FileDifference, 'planned' | 'origins' | 'assembly'>> {
  const { scope, name, form, hidden } = request.file;
  const isWhole = request.existing !== undefined && isWholeSecret(request.existing);
  if (isWhole && (hidden || (getMarkerTag(form) !== '!secret' && getMarkerTag(form) !== '!sealed')))
    throw createInvalidFileError(
      'it is encrypted as a whole, so its value in the file must be just !secret; to change that, run "colonnade pillar unseal"',
    );
  const origins = await findSecretOrigins(comparison, request);
  if (isMoved || origins.some(({ op }) => op !== 'keep'))
    return { ...(await planPillarFromSecretOrigins(comparison, request, origins)), origins };
  const record = { kind: 'pillar', ...toImportTarget(scope), name, outline: form, hidden } as const;
  return { planned: await planRecord(comparison.planning, record), origins };
}

function planDeletion(pillar: PillarRecord): PlannedRecord {
  const { pid, tick: expectTick, pillarenv, name, isSecret } = pillar;
  const change = { kind: 'pillar.delete', pid, expectTick } as const;
  return { kind: 'pillar', key: `${pillarenv} ${name}`, stored: pillar, isSecret, change };
}
