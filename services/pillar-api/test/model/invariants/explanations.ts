import assert from 'node:assert/strict';
import { type ExplainResponse, SECRET_MASK } from '@colonnade/contracts';
import {
  copyEstate,
  type Estate,
  getAddress,
  getField,
  isLookupName,
  isService,
  listChangedKeys,
  listPillarsIn,
  MERGE_OPTIONS,
  parseAddress,
  parseEnvName,
  parseScope,
  SECRETS_COLLECTION,
} from '../estate.ts';
import { toScope } from '../execute.ts';
import type { Request } from '../http.ts';
import { lookUp } from '../lookups.ts';
import { BROKEN, type Merge, type MinionView, mapSecrets, viewMinions } from '../merge.ts';
import { toTarget } from '../operations/contents.ts';
import { splitKey } from '../operations/minions.ts';
import { need, type Run } from '../run.ts';
import { findOwner, type User } from '../users.ts';
import type { Invariant } from './invariant.ts';

/** Asks `explain` about a minion and `impact` about a pillar, preferring those that the step touched. */
export const explanationsAreTrue: Invariant =
  (run) =>
  async ({ before, after, sample, isDue, count }) => {
    const views = viewMinions(after);
    const pillars = listChangedKeys(before.pillars, after.pillars).filter(
      (address) => address in after.pillars,
    );
    const scopes = listChangedKeys(before.pillars, after.pillars).map(
      (address) => parseAddress(address).scope,
    );
    const minions = Object.entries(views)
      .filter(
        ([key, { auto }]) =>
          scopes.some((scope) => auto.scopes.includes(scope)) ||
          String(auto.scopes) !== String(viewMinions(before)[key]?.auto.scopes),
      )
      .map(([key]) => key);
    const chooseUsers = (scope: string) => {
      const team = findOwner(after, scope);
      return sample<User>(team === undefined ? ['lead'] : ['lead', team as User, `${team}-lead` as User], 1);
    };
    for (const key of sample(isDue(8) ? Object.keys(views) : minions, 1)) {
      const questions = [askAboutUsualPillar(after, key)];
      if (isDue(4)) questions.push(...sample(listOtherQuestions(run, key), 1));
      for (const user of chooseUsers(`minion ${key}`))
        for (const question of questions) {
          const { what, request } = question;
          const { status, body } = await run.world.send(user, request);
          assert.ok(status === 200 || (status === 403 && user !== 'lead'), `explain failed: ${body.detail}`);
          const context = `asked ${JSON.stringify(request.query ?? request.body)}, explain tells ${user}`;
          if (status === 200) checkExplanation(run, body, question, context);
          count(status === 200 ? what : `withheld ${what}`);
        }
    }
    const candidates = isDue(8) ? Object.keys(after.pillars) : pillars;
    for (const address of sample(
      candidates.filter((candidate) => !candidate.startsWith('task')),
      1,
    ))
      for (const user of chooseUsers(parseAddress(address).scope)) {
        const params = { pid: String(run.stored.get(address)?.pid) };
        const { status, body } = await run.world.send(user, { route: 'GET /pillars/:pid/impact', params });
        assert.equal(status, 200, body.detail);
        const { reached, overrides } = measureImpact(after, address);
        const told = `impact tells ${user} ${JSON.stringify(body)} about ${address}, which reaches ${reached} and loses on ${overrides}`;
        assert.equal(body.reached, reached, told);
        assert.ok(
          body.overridden <= overrides.length && overrides.length <= body.overridden + (body.withheld ?? 0),
          told,
        );
        for (const { master, minion_id, pillarenv } of body.overrides)
          assert.ok(overrides.includes(`${master}/${minion_id} to ${toScope(run, pillarenv)}`), told);
        count('impacts');
      }
  };

/** `merge` has the ordinary pillars. Lookups come from a file in `env`, and always search the scopes of `auto`. */
type Question = { what: string; request: Request; merge: Merge; view: MinionView; env: string };

function toSubject(key: string) {
  const { master, id } = splitKey(key);
  return { master, minion_id: id, lookups: 'all' };
}

function askAboutUsualPillar(estate: Estate, key: string): Question {
  const request = { route: 'GET /explain', query: toSubject(key) };
  const view = need(viewMinions(estate)[key]);
  return { what: 'explanations', request, merge: view.auto, view, env: 'base' };
}

/** Asks about the minion's environments, and about what it would get without one of its pillars. */
function listOtherQuestions({ estate }: Run, key: string): Question[] {
  const view = need(viewMinions(estate)[key]);
  const { auto, extras } = view;
  const environments = Object.entries(extras)
    .filter(([scope]) => scope.startsWith('env'))
    .map(([scope, merge]) => {
      const env = parseScope(scope).id;
      const query = { ...toSubject(key), pillarenv: `auto,${env}` };
      return {
        what: 'explanations of environments',
        request: { route: 'GET /explain', query },
        merge,
        view,
        env,
      };
    });
  const previews = auto.scopes
    .flatMap((scope) => listPillarsIn(estate, scope))
    .map(({ scope, name }) => {
      const without = copyEstate(estate);
      delete without.pillars[getAddress({ scope, name })];
      const body = { ...toSubject(key), changes: [{ op: 'delete', ...toTarget(scope), name }] };
      const request = { route: 'POST /explain/preview', body };
      const preview = need(viewMinions(without)[key]);
      return { what: 'previews', request, merge: preview.auto, view: preview, env: 'base' };
    });
  return [...environments, ...environments, ...previews];
}

function checkExplanation(
  run: Run,
  { master, minion_id, keys, withheld, lookups }: ExplainResponse,
  { merge, view, env }: Question,
  context: string,
): void {
  const getMerge = (name: string) => (isLookupName(name) ? view.mergeFor(env) : merge);
  const isShown = (name: string) => !(isLookupName(name) && isService(`${master}/${minion_id}`));
  const layers = new Map(
    [merge, view.mergeFor(env)].flatMap((from) =>
      [...from.layers].filter(([name]) => getMerge(name) === from && isShown(name)),
    ),
  );
  const failing = new Set(
    view.envValues
      .map(({ name }) => parseEnvName(name).name)
      .filter((name) => !lookUp(view, { name, env }).winner),
  );
  if (withheld === undefined)
    assert.deepEqual(
      new Set(lookups?.failing.map(({ name }) => name)),
      failing,
      `${context} of other failing lookups than [${[...failing]}]`,
    );
  for (const [name, candidates] of layers)
    assert.ok(
      keys.some((key) => key.name === name) ||
        withheld?.names.includes(name) ||
        (withheld !== undefined &&
          candidates.every(({ scope }) => scope === `collection ${SECRETS_COLLECTION}`)),
      `${context} nothing of ${name}`,
    );
  for (const { name, winner, value, fields } of keys) {
    if (name === MERGE_OPTIONS) continue;
    const told = `${context} that ${name}`;
    const scope = toScope(run, winner.pillarenv);
    assert.equal(scope, layers.get(name)?.at(-1)?.scope, `${told} comes from ${scope}`);
    assert.equal(
      winner.lookup_env,
      parseEnvName(layers.get(name)?.at(-1)?.name ?? '').env,
      `${told} is the value for ${winner.lookup_env ?? 'all environments'}`,
    );
    const expected = getMerge(name).values[name];
    if (expected === undefined) continue;
    const masked = mapSecrets(expected, () => SECRET_MASK);
    if (expected === BROKEN)
      assert.ok(
        fields?.some(({ fault }) => fault),
        `${told} is not broken`,
      );
    else if (fields === undefined) assert.deepEqual(value, masked, `${told} is ${value}`);
    else
      for (const field of fields) {
        const path = field.path === '' ? [] : field.path.split(':');
        assert.deepEqual(field.value, getField(masked, path), `${told} has ${JSON.stringify(field)}`);
      }
  }
}

function measureImpact(estate: Estate, address: string) {
  const { scope } = parseAddress(address);
  const { name, env = 'base' } = parseEnvName(parseAddress(address).name);
  const winners = Object.entries(viewMinions(estate)).flatMap(([key, { extras, envs, mergeFor }]) => {
    if (isService(key) && scope !== `minion ${key}`) return [];
    if (!envs.includes(env)) return [];
    const merge = extras[scope] ?? mergeFor(env);
    const winner = [...merge.deepNames, MERGE_OPTIONS].includes(name)
      ? scope
      : (merge.layers.get(name)?.at(-1)?.scope ?? scope);
    return merge.scopes.includes(scope) ? { key, winner } : [];
  });
  const overrides = winners
    .filter(({ winner }) => winner !== scope)
    .map(({ key, winner }) => `${key} to ${winner}`);
  return { reached: winners.length, overrides };
}
