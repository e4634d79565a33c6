import { createApiClient } from '@colonnade/embedded';
import { enrollMaster } from '@colonnade/test-support/shared-files';
import { fromPlain } from '@colonnade/value';
import type { Installation } from './installation.ts';

const FILE = { source: 'db', target: 'web', name: 'dump' };
const DIGEST = '0'.repeat(64);
const TAG_BYTES = 16;

/** Shares a file between two minions. `fetchKey` returns the key that its target would get now. */
export async function shareFile(installation: Installation) {
  const master = createApiClient(installation.stack.api.url, await enrollMaster(installation, 'live'));
  const call = async (method: string, route: string, body: object) =>
    (await master.call(method, `/shared-files${route}`, fromPlain(body))).value as {
      id: string;
      key: string;
    };
  const details = { target_master: 'live', size: 1, ttl_s: 7200, fingerprint: DIGEST };
  const { id, key } = await call('POST', '', { ...FILE, ...details, signed_at_ms: Date.now() });
  const data = Buffer.alloc(details.size + TAG_BYTES).toString('base64');
  await call('PUT', `/${id}/pieces/0`, { source: FILE.source, data });
  await call('POST', `/${id}/finish`, { source: FILE.source, mac: DIGEST });
  return { key, fetchKey: async () => (await call('POST', '/open', { ...FILE, source_master: 'live' })).key };
}
