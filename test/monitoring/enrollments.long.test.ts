import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { type JsonRow, sendAs, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { readClock, recordMinionEvidence } from '../../services/pillar-api/src/minions/states/record.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const world = resources.use(await startTestStack());
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const store = resources.use(await openSqliteStore({ path: stack.storePath }));
const { incarnation } = await readClock(store);
const withToken = (token: unknown) => ({ ...admin, token: String(token) });
const readCredential = async ({ id }: JsonRow) => (await store.getCredentials(incarnation, [String(id)]))[0];

await world.addMaster('lab');
await sendOk(admin, 'POST /services', { id: 'billing', types: [] });

for (const [path, holder, slots] of [
  ['/masters/lab', { master: 'lab' }, 15],
  ['/services/billing', { service: 'billing' }, 16],
] as const) {
  test(`${path} drops an expired enrollment, but never one with a host key`, async () => {
    const create = `POST ${path}/enrolments`;
    const used = await sendOk(admin, create);
    const unused = await sendOk(admin, create);
    for (let count = 2; count < slots; count++) await sendOk(admin, create);
    assert.equal((await readCredential(unused))?.expiresAtMs, Date.parse(String(unused.expires_at)));
    const { key } = await sendOk(withToken(used.token), 'POST /identity/enrol', { secret: 'A'.repeat(43) });
    await waitFor('the note', async () => (await readCredential(used))?.kind === 'identity', {
      limitMs: 120_000,
    });
    assert.equal((await sendAs(admin, create)).status, 409);

    // The first one looks unused too, as it would if an earlier release had enrolled the host.
    const expired = { ...holder, kind: 'enrollment', expiresAtMs: Date.now() - 1000 } as const;
    await recordMinionEvidence(store, {
      credentials: [used, unused].map(({ id }) => ({ ...expired, id: String(id) })),
    });
    await sendOk(admin, create);
    const { token } = await sendOk(withToken(key), 'POST /identity/token');
    await sendOk(withToken(token), 'GET /identity');
    assert.equal(await readCredential(unused), undefined);
    assert.equal((await sendAs(admin, create)).status, 409);
  });
}
