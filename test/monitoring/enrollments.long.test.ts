import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { noteMinions, readClock } from '../../services/pillar-api/src/minions/states/record.ts';
import { ask, ok, type Row } from '../../services/pillar-api/test/reviewers.ts';
import { stackForTests } from '../support/stack.ts';
import { waitFor } from '../support/wait-for.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(await stackForTests());
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const store = resources.use(await openSqliteStore({ path: stack.storePath }));
const { incarnation } = await readClock(store);
const withToken = (token: unknown) => ({ ...admin, token: String(token) });
const readCredential = async ({ id }: Row) => (await store.getCredentials(incarnation, [String(id)]))[0];

await world.addMaster('lab');
await ok(admin, 'POST /services', { id: 'billing', types: [] });

for (const [path, holder, slots] of [
  ['/masters/lab', { master: 'lab' }, 15],
  ['/services/billing', { service: 'billing' }, 16],
] as const) {
  test(`${path} drops an expired enrollment, but never one with a host key`, async () => {
    const create = `POST ${path}/enrolments`;
    const [used, unused] = [await ok(admin, create), await ok(admin, create)];
    for (let count = 2; count < slots; count++) await ok(admin, create);
    assert.equal((await readCredential(unused))?.expiresAtMs, Date.parse(String(unused.expires_at)));
    const { key } = await ok(withToken(used.token), 'POST /identity/enrol', { secret: 'A'.repeat(43) });
    await waitFor('the note', async () => (await readCredential(used))?.kind === 'identity', {
      limitMs: 120_000,
    });
    assert.equal((await ask(admin, create)).status, 409);

    // The first one looks unused too, as it would if an earlier release had enrolled the host.
    const expired = { ...holder, kind: 'enrollment', expiresAtMs: Date.now() - 1000 } as const;
    await noteMinions(store, {
      credentials: [used, unused].map(({ id }) => ({ ...expired, id: String(id) })),
    });
    await ok(admin, create);
    const { token } = await ok(withToken(key), 'POST /identity/token');
    await ok(withToken(token), 'GET /identity');
    assert.equal(await readCredential(unused), undefined);
    assert.equal((await ask(admin, create)).status, 409);
  });
}
