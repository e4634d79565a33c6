import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTree, kmsSignIn, startCall } from '@colonnade/contracts';
import { signIn } from './sign-ins.ts';

test('asks for an upgrade if crypto-kms does not know access tokens yet', async () => {
  const olderRequest = kmsSignIn.request.omit({ access_token: true });
  const identity = { kind: 'person', issuer: 'https://id.example', subject: 'ann' };
  const signedIn = {
    sub: 'ann',
    identity,
    roles: ['viewer'],
    scopedRoles: [],
    expiresAtMs: Date.now() + 1000,
  };
  const deps = {
    estate: { store: { listTokens: async () => [] } },
    checkSignIn: async () => ({ ...signedIn, usedUserInfo: true }),
    kms: { signIn: async (message: object) => decodeTree(olderRequest, message) },
  } as unknown as Parameters<typeof signIn>[0];
  await assert.rejects(signIn(deps, { token: 'id', accessToken: 'access' }, null, startCall(1000)), {
    code: 'kms_unavailable',
    message: /upgrade crypto-kms/u,
  });
});

const ANN = { kind: 'person', issuer: 'https://id.example', subject: 'ann' };

/** Signs Ann in with `granted`, and returns the IDs of her `earlier` sign-ins that this ends. */
async function signInAs(
  granted: object,
  { earlier = [] as object[], protections = [] as object[] } = {},
): Promise<string[]> {
  const base = { sub: 'ann', identity: ANN, roles: [], scopedRoles: [], expiresAtMs: Date.now() + 60_000 };
  const ended: string[] = [];
  const deps = {
    estate: {
      store: {
        listTokens: async () => earlier.map((token) => ({ ...base, ...token })),
        listProtections: async () => protections,
      },
      async write({ mutations }: { mutations: { expect: unknown; record: { id: string } }[] }) {
        ended.push(...mutations.filter(({ expect }) => expect !== 'absent').map(({ record }) => record.id));
      },
    },
    checkSignIn: async () => ({ ...base, ...granted }),
    kms: { signIn: async () => ({}) },
  } as unknown as Parameters<typeof signIn>[0];
  await signIn(deps, { token: 'id' }, null, startCall(1000));
  return ended;
}

test('leaving a group without losing a right ends a sign-in only if the group is an approver', async () => {
  const inGroups = (...groups: string[]) => ({ id: groups.join('+'), roles: ['editor'], groups });
  const earlier = [inGroups('ops'), inGroups('ops', 'leads'), inGroups('ops', 'night')];
  assert.deepEqual(await signInAs(inGroups('ops'), { earlier, protections: [{}] }), []);
  const protections = [{ approverGroups: ['leads', 'ops'] }];
  assert.deepEqual(await signInAs(inGroups('ops'), { earlier, protections }), ['ops+leads']);
});
