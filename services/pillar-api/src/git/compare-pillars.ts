import { pillarRef } from '@colonnade/audit';
import { ColonnadeError, isWholeSecret, quantity } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { type Value, valuesIdentical } from '@colonnade/value';
import { contentOf, markersIn, showPath, stateOf, writePath } from '@colonnade/value/outline';
import { mayName, planRecord } from '../bulk/plan.ts';
import { type Planned, requireEstatePermission } from '../bulk/planned.ts';
import type { Tree } from './compare-collections.ts';
import { attempt, type Comparison, invalid, notOwned } from './comparison.ts';
import { type FileOf, isInList, pillarForm, targetOfScope } from './file-form.ts';
import { placeOf } from './owned-estate.ts';
import { createOwnership } from './ownership.ts';
import type { Lined } from './read-files.ts';

type File = FileOf<'pillar'>;

const NEW_SECRET =
  'To add a secret, use !generate, or store it as a hidden pillar and refer to it with !secret-ref';

export async function comparePillars(comparison: Comparison, files: readonly Lined<File>[], tree: Tree) {
  const { estate } = comparison;
  const isOwned = createOwnership(estate.owns, tree.values());
  const unfiled = new Map(estate.pillars);
  for (const { line, record } of files) {
    const { scope, name, form, hidden } = record;
    const found = unfiled.get(placeOf(scope, name))?.pillar;
    unfiled.delete(placeOf(scope, name));
    const before = found && pillarForm(found);
    if (before?.hidden === hidden && valuesIdentical(before.form, form)) continue;
    await attempt(comparison, { line, scope }, async () => {
      if (!isOwned(scope)) throw notOwned();
      const planned = await planPillar(comparison, record, found);
      if (planned.change === undefined) return;
      const pillar = { name, pillarenv: planned.scope ?? '' };
      const sides = {
        before: before?.form,
        after: form,
        hidden: [before?.hidden ?? hidden, hidden] as const,
      };
      comparison.differences.push({ scope, pillar, line, planned, ...sides });
    });
  }
  let leftAlone = 0;
  for (const { scope, pillar } of unfiled.values()) {
    const { form, hidden } = pillarForm(pillar);
    if (hidden) leftAlone += 1;
    await attempt(comparison, { scope }, () => {
      if (hidden && scope.kind === 'collection' && !tree.has(scope.id))
        throw invalid(
          `it has no file, but still contains the hidden pillar ${showPath([], pillar.name)}; delete that pillar first`,
        );
      if (hidden) return;
      const planned = planDeletion(comparison, pillar);
      comparison.differences.push({
        scope,
        pillar,
        line: undefined,
        planned,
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

async function planPillar(
  { planning }: Comparison,
  { scope, name, form, hidden }: File,
  found: PillarRecord | undefined,
) {
  try {
    if (found !== undefined && isWholeSecret(found))
      throw invalid(
        'it is encrypted as a whole, so its value in the file must be just !secret; to change that, run "colonnade pillar unseal"',
      );
    checkMarkers(form, found && pillarForm(found).form);
    return await planRecord(planning, {
      kind: 'pillar',
      ...targetOfScope(scope),
      name,
      outline: form,
      hidden,
    });
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || thrown.retryable) throw thrown;
    const why = thrown.message.replace(/^(?:outline|value|name): /u, '');
    throw new ColonnadeError(thrown.code, `${showPath([], name)}: ${why}`, { cause: thrown });
  }
}

/**
 * Files may neither contain a secret nor move one.
 * @throws ColonnadeError `unprocessable`
 */
function checkMarkers(form: Value, stored: Value = null): void {
  const kept = new Set(
    markersIn(stored).flatMap(({ tag, path }) => (tag === '!secret' ? writePath(path) : [])),
  );
  for (const { tag, marker, path } of markersIn(form)) {
    const refuse = (why: string) => invalid(path.length === 0 ? why : `${showPath(path)}: ${why}`);
    if (tag === '!secret' && contentOf(marker) !== null)
      throw refuse(`a file must not hold a secret. ${NEW_SECRET}`);
    if (tag === '!secret' && (isInList(path) || !kept.has(writePath(path))))
      throw refuse(
        `!secret keeps an existing secret, but there is none at this path. ${NEW_SECRET}. To move a secret, use "colonnade pillar move" or "pillar edit", and then pull`,
      );
    if (tag === '!sealed' && !isInList(path))
      throw refuse('!sealed is allowed only in lists; use !secret here');
    if (tag === '!generate' && stateOf(marker) !== undefined)
      throw refuse('a recipe in a file must not include state');
  }
}

function planDeletion({ planning: { principal } }: Comparison, pillar: PillarRecord): Planned {
  const { pid, tick: expectTick, pillarenv, name, isSecret } = pillar;
  requireEstatePermission(principal, 'pillar:write');
  mayName(principal, name);
  const change = { kind: 'pillar.delete', pid, expectTick } as const;
  return {
    kind: 'pillar',
    key: `${pillarenv} ${name}`,
    scope: pillarenv,
    isSecret,
    change,
    objectRef: pillarRef(pillar),
  };
}
