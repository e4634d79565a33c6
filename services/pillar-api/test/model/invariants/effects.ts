import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { COLLECTIONS_PILLAR_PATH, type Effects, SECRET_MASK } from '@colonnade/contracts';
import { ENVS, isMapping, isService, parseEnvName, toEnvName, type Value } from '../estate.ts';
import { lookUp } from '../lookups.ts';
import { BROKEN, type Merge, type MinionView, mapSecrets, viewMinions } from '../merge.ts';
import { LOOKUP_NAMES } from '../operations/contents.ts';
import type { Report } from '../operations/operation.ts';
import { isScoped } from '../users.ts';
import type { Invariant } from './invariant.ts';

const OTHER_ENVS = '*';

/** Compares the effects in plans, proposals and dry runs with the model's, for each minion's usual pillar and its lookups. */
export const effectsAreTrue: Invariant =
  () =>
  ({ reports, count }) => {
    for (const report of reports) {
      const { body } = report;
      // A scoped role is told no effects at all, and an outdated proposal has none.
      if (body.effects === undefined && (isScoped(report.user) || body.problems?.length > 0)) continue;
      const untold = listUntoldMinions(report);
      const withheld = body.withheld ?? body.effects?.withheld ?? 0;
      const listed = (body.effects?.changes ?? []).flatMap(({ minions }: { minions: string[] }) => minions);
      const inPart = Math.min(
        body.effects?.withheld_in_part ?? 0,
        untold.filter(({ key }) => listed.includes(key)).length,
      );
      assert.ok(
        untold.length <= withheld + inPart,
        `${report.source} withholds ${withheld} minions from ${report.user}, but omits ${JSON.stringify(untold)}`,
      );
      count(withheld > 0 ? 'partly withheld effects' : 'effects');
    }
  };

/** Fails on a false row, and describes the minions whose rows are missing. */
function listUntoldMinions({ user, source, body, before, after }: Report) {
  const effects: Partial<Effects> = body.effects ?? {};
  const previous = viewMinions(before);
  const current = viewMinions(after);
  const formerKey = Object.keys(previous).find((key) => !(key in current));
  return Object.entries(current).flatMap(([newKey, view]) => {
    // A moved minion is listed under its old name.
    const key = newKey in previous ? newKey : (formerKey ?? newKey);
    const from = previous[key] && toMerge(key, previous[key]);
    const to = toMerge(key, view);
    const isListed = (row: { env?: string | undefined; minions: string[] }) =>
      !row.env && row.minions.includes(key);
    const broken =
      effects.broken?.filter(isListed).map(({ path }) => removeLookupLabel(path).replace(/:.*/u, '')) ?? [];
    for (const name of broken)
      assert.equal(to.values[name], BROKEN, `${source} tells ${user} that ${name} breaks on ${key}`);
    if (from === undefined || from.isBroken) return [];
    if (to.isBroken) return broken.length > 0 ? [] : { key, paths: ['that it breaks'] };
    const expected = diffMerges(from, to);
    for (const listedRow of effects.changes?.filter(isListed) ?? []) {
      const row = { ...listedRow, path: removeLookupLabel(listedRow.path) };
      if (row.withheld) continue;
      const name = row.path.replace(/:.*/u, '');
      if (row.path === COLLECTIONS_PILLAR_PATH || [from, to].some(({ values }) => values[name] === BROKEN))
        continue;
      // The model ignores the order of keys. A row about that has the whole mapping, which must be the new one.
      const isReordered =
        isMapping(row.before) &&
        isMapping(row.after) &&
        isDeepStrictEqual(
          row.after,
          mapSecrets(to.values[row.path] ?? null, () => SECRET_MASK),
        );
      if (isReordered) continue;
      // Nothing records that two encryptions of a whole secret are equal.
      const isReencrypted = row.secret === 'changed' && !expected.has(row.path) && hasWholeSecret(from, to);
      if (isReencrypted) continue;
      assert.ok(
        expected.has(row.path) && isDeepStrictEqual(row.after, expected.get(row.path)),
        `${source} tells ${user} that on ${key}, ${JSON.stringify(row)}, but the changes are ${JSON.stringify([...expected])}`,
      );
      expected.delete(row.path);
    }
    // Unsealing changes no value, so it needs no row.
    const open = (merge: Merge, name: string) => mapSecrets(merge.values[name] ?? null, (text) => text);
    for (const path of expected.keys()) {
      const name = path.replace(/:.*/u, '');
      // An environment needs no row if it fares like `base`, or like the environments that the master doesn't list.
      const { name: sharedName, env } = parseEnvName(name);
      const isListed = [previous[key], view].some((side) => side?.envs.includes(String(env)));
      const isImplied =
        env !== undefined &&
        (env === OTHER_ENVS
          ? [from, to].some(({ values }) => [undefined, BROKEN].includes(values[sharedName] as string))
          : !isListed);
      const followsBase =
        env !== undefined &&
        [from, to].every((side) => isDeepStrictEqual(open(side, name), open(side, sharedName)));
      if (isImplied || followsBase || isDeepStrictEqual(open(from, name), open(to, name)))
        expected.delete(path);
    }
    return expected.size > 0 ? { key, paths: [...expected.keys()] } : [];
  });
}

const toMerge = (key: string, view: MinionView) => (isService(key) ? view.auto : withEnvLookups(view));

/** Adds what each environment's lookups get, under the names that effects use. */
function withEnvLookups(view: MinionView): Merge {
  const entries = LOOKUP_NAMES.flatMap((name) =>
    [...ENVS, OTHER_ENVS].flatMap((env) => {
      const { winner, value = BROKEN } = lookUp(view, { name, env });
      return winner === undefined ? [] : [[toEnvName(name, env), value]];
    }),
  );
  return { ...view.auto, values: { ...view.auto.values, ...Object.fromEntries(entries) } };
}

const removeLookupLabel = (path: string) => path.replace(/^lookup of /u, '');

function hasWholeSecret(from: Merge, to: Merge): boolean {
  return [...to.layers].some(([name, layers]) => {
    const earlier = from.layers.get(name)?.at(-1);
    const later = layers.at(-1);
    return later?.isWhole && earlier !== later && earlier?.scope === later.scope;
  });
}

/** Returns each path that differs, with its new value masked. */
function diffMerges(from: Merge, to: Merge): Map<string, Value | undefined> {
  const changes = new Map<string, Value | undefined>();
  const getKind = (value: unknown) => (Array.isArray(value) ? 'list' : typeof value);
  const visit = (previous: Value | undefined, current: Value | undefined, path: string[]): void => {
    if (previous === BROKEN || current === BROKEN || previous === current) return;
    if (typeof current !== 'object' || getKind(previous) !== getKind(current))
      changes.set(path.join(':'), current && mapSecrets(current, () => SECRET_MASK));
    else
      for (const key of Object.keys({ ...Object(previous), ...current }))
        visit(Object(previous)[key], Object(current)[key], [...path, key]);
  };
  visit(from.values, to.values, []);
  return changes;
}
