import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import type { EstateSnapshot } from '@colonnade/estate-store';
import { computeRights, type Principal } from '../../auth/authenticate.ts';
import { createChangeStreams } from './change-streams.ts';

const snapshot: EstateSnapshot = {
  clock: { incarnation: 'life', tick: 7 },
  changed: [],
  scopes: new Map(),
  collections: undefined,
  masters: new Map(),
  minions: new Map(),
  tasks: new Map(),
};

function buildCaller(renew: () => Promise<Principal>): Principal {
  const tree = {
    getTask: async () => undefined,
    readStates: async () => [],
    getBranch: async () => [],
    listCollections: async () => [],
  };
  return {
    sub: 'ann',
    tokenId: 't',
    rateKey: 'token:t',
    renew,
    withGrant: async () => assert.fail('nothing is asked of crypto-kms'),
    workload: undefined,
    ...computeRights({ roles: ['viewer'], scopedRoles: [] }, tree),
  };
}

test('a stream ends once its token is no longer valid', async () => {
  const store = { snapshot: async () => snapshot };
  using changes = createChangeStreams(store);
  let isTokenDeleted = false;
  const renew = async (): Promise<Principal> => {
    if (isTokenDeleted) throw new ColonnadeError('unauthorized', 'gone');
    return buildCaller(renew);
  };
  const body = await changes.open(buildCaller(renew), undefined);
  const output = text(body);
  isTokenDeleted = true;
  changes.sendHeartbeats();
  assert.match(
    await output,
    /^id: life\.7\nevent: ready[\s\S]*event: end\ndata: \{"code":"unauthorized"\}\n\n$/u,
  );
});

test('rejects a new stream while the store is down, without using up a slot', async () => {
  const store = { snapshot: () => Promise.reject(new ColonnadeError('unavailable', 'away')) };
  using changes = createChangeStreams(store);
  for (let i = 0; i < 20; i += 1) {
    await assert.rejects(
      changes.open(
        buildCaller(async () => buildCaller(async () => undefined as never)),
        undefined,
      ),
      {
        code: 'unavailable',
      },
    );
  }
});
