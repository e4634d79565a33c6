import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, minionTarget } from '@colonnade/contracts';
import type { CollectionRecord, PillarRecord, ProtectionRecord } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { indexCollections } from '../estate/collection-index.ts';
import { findCertificateNameConflicts } from './protected-names.ts';
import { listCertificateRecipes } from './slots.ts';

function buildCertificate(minionId: string, names: readonly string[]): PillarRecord {
  const outline = fromPlain({ '!generate': { type: 'certificate', ca: 'internal', names, state: {} } });
  const value = joinOutline(fromPlain({ $enc: null }), { value: outline, hidden: false });
  return { ...minionTarget(minionId, 'm'), name: 'tls', value, isSecret: true } as PillarRecord;
}

/** Whether an unprotected minion is refused the name `requested`, while a protected one has `reserved`. */
async function isTaken(reserved: string, requested: string): Promise<boolean> {
  const store = {
    listMasters: async () => [],
    listMinions: async () => ({ rows: [{ master: 'm', id: 'db', collections: ['prod'] }] }),
    listOutlines: async () => ({ rows: [buildCertificate('db', [reserved])] }),
  } as unknown as Parameters<typeof findCertificateNameConflicts>[0];
  const fleet = {
    protections: [{ id: 'prod', collection: 'prod', createdTick: 1 } as ProtectionRecord],
    collections: indexCollections([{ id: 'prod', name: 'prod', owner: 'ann' } as CollectionRecord]),
  };
  const [source = assert.fail('no recipe')] = listCertificateRecipes(buildCertificate('lab', [requested]));
  const minion = { master: 'm', id: 'lab', collections: [] };
  return (await findCertificateNameConflicts(store, fleet, [{ minion, source }])).size > 0;
}

test('a protection reserves every spelling of a name', async () => {
  for (const [reserved, requested] of [
    ['db.example', 'DB.example'],
    ['2001:db8::1', '2001:0DB8:0:0:0:0:0:1'],
    ['64:ff9b::192.0.2.33', '64:ff9b::c000:221'],
    ['192.0.2.1', '::ffff:c000:201'],
  ] as const)
    assert.ok(await isTaken(reserved, requested), requested);
});

test('other addresses stay available', async () => {
  for (const requested of ['2001:db8::10', '2001:db8:1::', 'fe80::1%eth0'])
    assert.equal(await isTaken('2001:db8::1', requested), false, requested);
});
