import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { ApiClient, BridgeClient } from '@colonnade/embedded';
import { createEstateWriter } from '@colonnade/test-support/stack';
import type { ValueObject } from '@colonnade/value';
import { type BackgroundClient, callPlain, type Obstacle, toBearerHeaders } from './background-clients.ts';

export const GUARDED_MASTER = 'm3';
const MINION = 'guarded';
const ANY_VERSION = { 'if-match': '*' };
const REASON = { 'colonnade-reason': 'The fault is over' };

export type GuardedMinion = BackgroundClient & { veto: Obstacle; protection: Obstacle };

/**
 * Creates a minion that gets its pillar from generations, and that first sends its inventory if it changed, as the Salt
 * module does. A hook can veto its policies, and a protection can hold its inventory.
 */
export async function createGuardedMinion(
  api: ApiClient,
  bridge: BridgeClient,
  hooksDir: string,
): Promise<GuardedMinion> {
  const write = createEstateWriter(api);
  await callPlain(
    api,
    `PUT /masters/${GUARDED_MASTER}`,
    { envs: [], on_unknown_minion: 'refuse', serve: 'generation' },
    ANY_VERSION,
  );
  for (const id of ['guarded', 'bsd']) await write.collection(id);
  const rule = { field: 'os.name', op: 'eq', value: 'FreeBSD' };
  await callPlain(api, 'PUT /collections/bsd/rule', rule, ANY_VERSION);
  await write.minion(GUARDED_MASTER, MINION, ['guarded']);
  let release = 1n;
  const { pid } = await write.pillar(
    { tgt_type: 'collection', collection_id: 'guarded' },
    'release',
    release,
  );
  const os = { actual: 'Debian', sent: '' };
  const hook = path.join(hooksDir, 'policy-generation-node-ready', '10-veto');
  const protection = await prepareProtection(api);
  return {
    name: `the pillar of ${GUARDED_MASTER}/${MINION}`,
    async attempt() {
      const name = os.actual;
      if (name !== os.sent)
        await callPlain(api, 'POST /inventories', {
          master: GUARDED_MASTER,
          minion_id: MINION,
          os: { name },
        });
      os.sent = name;
      const reply = await bridge.requestPillar({ minionId: MINION, pillarenv: 'auto', ttlMs: 2000 });
      return reply.ok && (reply.pillar as ValueObject).release === release;
    },
    veto: {
      async raise() {
        await mkdir(path.dirname(hook), { recursive: true });
        await writeFile(hook, `#!/bin/sh\n[ "$RUDDER_NODE_ID" != ${MINION} ] || exit 3\n`, { mode: 0o755 });
        release += 1n;
        await write.update(pid, release);
      },
      async remove() {
        await rm(hook);
        await callPlain(api, 'POST /generations', { all: false });
      },
    },
    protection: {
      async raise() {
        await protection.raise();
        os.actual = os.actual === 'Debian' ? 'FreeBSD' : 'Debian';
      },
      remove: protection.remove,
    },
  };
}

/** The protection exists only during its fault, because it also holds the operators' writes to `base`. */
async function prepareProtection(api: ApiClient): Promise<Obstacle> {
  const { token, id } = await callPlain(api, 'POST /tokens', { sub: 'approver', roles: ['viewer'] });
  return {
    async raise() {
      const protection = { collection: 'guarded', approvers: ['approver'], tokens: [id] };
      await callPlain(api, 'PUT /protections/guard', protection, { 'if-none-match': '*' });
    },
    async remove() {
      const deletion = 'DELETE /protections/guard?propose=true';
      const proposal = `/proposals/${(await callPlain(api, deletion, undefined, { ...ANY_VERSION, ...REASON })).id}`;
      const { digest } = await callPlain(api, `GET ${proposal}/effects`, undefined, toBearerHeaders(token));
      await callPlain(api, `POST ${proposal}/approve`, { digest }, toBearerHeaders(token));
      await callPlain(api, `POST ${proposal}/apply`, undefined, toBearerHeaders(token));
    },
  };
}
