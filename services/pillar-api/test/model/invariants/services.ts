import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { compareReply } from '../bridge.ts';
import { type Estate, toServiceKey, type Value } from '../estate.ts';
import { viewMinions } from '../merge.ts';
import type { Run, ServiceKey } from '../run.ts';
import { may } from '../users.ts';
import type { CheckContext, Invariant } from './invariant.ts';

const listScopes = (estate: Estate, service: string) =>
  viewMinions(estate)[toServiceKey(service)]?.auto.scopes ?? [];

export const servicesGainOnlyRevealableScopes: Invariant =
  () =>
  ({ before, after, cause, count }) => {
    for (const service of Object.keys(after.services))
      for (const scope of new Set(listScopes(after, service)).difference(
        new Set(listScopes(before, service)),
      )) {
        assert.ok(
          [before, after].some((estate) => may(estate, cause.user, 'secret-reader', scope)),
          `${cause.user} may not reveal ${scope}, but gave it to the service ${service}`,
        );
        count('scopes given to services');
      }
  };

/** Reads with each key whose answer the step changed, and with one other, as a waiting service would. */
export const servicesReadTheirPillars: Invariant = (run) => {
  const lastReads = new WeakMap<ServiceKey, { expected: unknown; etag: string | undefined }>();
  return async (context) => {
    const { after, sample, count } = context;
    await checkDeletedServices(run, context);
    const isChanged = (key: ServiceKey) =>
      !isDeepStrictEqual(expectAnswer(after, key), lastReads.get(key)?.expected);
    for (const key of new Set([...run.serviceKeys.filter(isChanged), ...sample(run.serviceKeys, 1)])) {
      const expected = expectAnswer(after, key);
      const previous = lastReads.get(key);
      const { status, body } = await readPillars(run, key, previous?.etag);
      const told = `${key.creator}'s key for ${key.service} gets ${status} ${body.detail ?? ''}`;
      if (expected === 'refused') assert.equal(status, 403, `${told}, but may not read all of its scopes`);
      else if (expected === 'broken') assert.ok(status >= 400 && status !== 403, `${told}, but is broken`);
      else if (status === 304) assert.ok(!isChanged(key), `${told}, although its values changed`);
      else {
        assert.equal(status, 200, told);
        const items: { name: string; value: Value }[] = body.items;
        const values = Object.fromEntries(items.map(({ name, value }) => [name, value]));
        compareReply(run, toServiceKey(key.service), 'its own pillars', values, expected);
      }
      lastReads.set(key, { expected, etag: status === 304 ? previous?.etag : body.etag });
      count(typeof expected === 'string' ? `${expected} services' reads` : `services' reads with ${status}`);
    }
  };
};

function expectAnswer(estate: Estate, { service, creator }: ServiceKey) {
  const { auto } = viewMinions(estate)[toServiceKey(service)] ?? {};
  const scopes = auto?.scopes ?? [`minion ${toServiceKey(service)}`];
  if (!scopes.every((scope) => may(estate, creator, 'secret-reader', scope))) return 'refused';
  return auto?.isBroken ? 'broken' : (auto?.values ?? {});
}

const fetchToken = ({ world }: Run, { key }: ServiceKey) =>
  world.sendWithToken(key, { route: 'POST /identity/token' });

async function readPillars(run: Run, key: ServiceKey, etag: string | undefined) {
  const { status, body } = await fetchToken(run, key);
  assert.equal(status, 201, body.detail);
  const headers: Record<string, string> = etag === undefined ? {} : { 'if-none-match': etag };
  return await run.world.sendWithToken(body.token, { route: 'GET /identity/pillars', headers });
}

async function checkDeletedServices(run: Run, { after }: CheckContext): Promise<void> {
  for (const key of run.serviceKeys.filter(({ service }) => !(service in after.services)))
    assert.equal((await fetchToken(run, key)).status, 401, `a key has outlived the service ${key.service}`);
  run.serviceKeys = run.serviceKeys.filter(({ service }) => service in after.services);
}
