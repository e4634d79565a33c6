import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCall } from '@colonnade/contracts';
import { signIn } from './sign-ins.ts';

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
