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
  const unfiled = new Map(estate.pillars);
  for (const { line, record } of files) {
    const { scope, name, hidden } = record;
    const moved = moves.pillars.get(placeOf(scope, name));
    const former = moved ? placeOf(moved.scope, moved.pillar.name) : placeOf(scope, name);
    const found = estate.pillars.get(former)?.pillar;
    unfiled.delete(former);
    const before = found && pillarForm(found);
    const form = found?.isSecret ? withoutOwnIds(record.form, found) : record.form;
    if (!moved && before?.hidden === hidden && valuesIdentical(before.form, form)) continue;
    await attempt(comparison, { line, scope, name }, async () => {
      if (!isOwned(scope)) throw notOwned();
      const target = await resolveTarget(planning.lookup, targetOfScope(scope), planning.principal.sub);
      const subject = { scope, pillar: { name, pillarenv: target.pillarenv } };
      const ask = { file: { ...record, form }, place: { ...target, name }, found };
      try {
        const plan = await planPillar(comparison, ask, moved !== undefined);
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
          stored: found,
          movedFrom: moved?.scope,
        });
      } catch (thrown) {
        if (!(thrown instanceof MissingSecret) || moved) throw thrown;
        const drift = await findDrift(store, estate, comparison.baseline, [subject]).next();
        if (drift.done || (found === undefined && !drift.value.wasMoved)) throw thrown;
        const { detail, wasMoved } = drift.value;
        const advice = wasMoved ? '. Run "colonnade pull" first' : '';
        comparison.problems.push({ code: 'drift', line, detail: detail + advice });
      }
    });
  }
  let leftAlone = 0;
  for (const { scope, pillar } of unfiled.values()) {
    const { form, hidden } = pillarForm(pillar);
    if (hidden) leftAlone += 1;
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
  if (leftAlone > 0)
    comparison.notes.push(
      `The files omit ${quantity(leftAlone, 'hidden pillar')}. Hidden pillars are kept until you run "colonnade pillar delete".`,
    );
}

/** Outside a list, naming a stored secret by its ID means the same as `!secret`. */
function withoutOwnIds(form: Value, stored: PillarRecord): Value {
  return mapMarkers(form, (at) =>
    at.tag === '!sealed' && !isInList(at.path) && standsFor(at, fieldAt(secretOutline(stored), at.path))
      ? markerOf('!secret', null)
      : at.marker,
  );
}

async function planPillar(
  comparison: Comparison,
  ask: PillarAsk,
  isMoved: boolean,
): Promise<Pick<Difference, 'planned' | 'origins' | 'assembly'>> {
  const { scope, name, form, hidden } = ask.file;
  const isWhole = ask.found !== undefined && isWholeSecret(ask.found);
  if (isWhole && (hidden || (tagOf(form) !== '!secret' && tagOf(form) !== '!sealed')))
    throw invalid(
      'it is encrypted as a whole, so its value in the file must be just !secret; to change that, run "colonnade pillar unseal"',
    );
  const origins = await findOrigins(comparison, ask);
  if (isMoved || origins.some(({ op }) => op !== 'keep'))
    return { ...(await planAssembled(comparison, ask, origins)), origins };
  const record = { kind: 'pillar', ...targetOfScope(scope), name, outline: form, hidden } as const;
  return { planned: await planRecord(comparison.planning, record), origins };
}

function planDeletion(pillar: PillarRecord): Planned {
  const { pid, tick: expectTick, pillarenv, name, isSecret } = pillar;
  const change = { kind: 'pillar.delete', pid, expectTick } as const;
  return { kind: 'pillar', key: `${pillarenv} ${name}`, stored: pillar, isSecret, change };
}
