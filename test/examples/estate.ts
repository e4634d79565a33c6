// The estate and files that the examples in the CLI help refer to.
import type { ApiClient } from '@colonnade/embedded';
import { toPlain, type Value } from '@colonnade/value';

const buildRootPillar = (name: string, value: unknown) => ({ kind: 'pillar', tgt_type: 'root', name, value });
const buildShopPillar = (name: string, is_secret: boolean) => ({
  ...buildRootPillar(name, 'one'),
  tgt_type: 'collection',
  collection_id: 'shop',
  is_secret,
});
const SCHEMA = { type: 'object', properties: { version: {}, pin: {} } };
const ESTATE = [
  ...['shop', 'shop-east', 'linux', 'debian', 'web', 'db'].map((id) => ({
    kind: 'collection',
    id,
    name: id,
    owner: 'ann',
  })),
  ...['salt-east', 'salt-west'].map((id) => ({ kind: 'master', id })),
  { kind: 'minion', master: 'salt-east', id: 'shop-1.example', collections: ['shop'] },
  {
    kind: 'inventory',
    master: 'salt-east',
    minion_id: 'shop-1.example',
    facts: { hostname: 'shop-1.example' },
  },
  { kind: 'template', id: 'deploy', name: 'Deploy', schema: SCHEMA },
  { kind: 'service', id: 'shop', types: [{ type: 'order.placed' }] },
  ...['billing', 'cmdb'].map((id) => ({ kind: 'service', id, types: [] })),
  buildRootPillar('motd', 'one'),
  buildShopPillar('vhosts', false),
  ...['db_password', 'tls_key', 'db'].map((name) => buildShopPillar(name, true)),
];

const NOW = new Date().toISOString().replace('Z', '000Z');
const buildKubeEvent = (auditID: string) =>
  JSON.stringify({
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Event',
    level: 'Metadata',
    auditID,
    stage: 'ResponseComplete',
    verb: 'get',
    requestURI: '/version',
    user: { username: 'ann' },
    requestReceivedTimestamp: NOW,
    stageTimestamp: NOW,
  });

export const EXAMPLE_FILES: Readonly<Record<string, string>> = {
  'cp-1.log': buildKubeEvent('one'),
  'cp-2.log': buildKubeEvent('two'),
  'estate.yaml': JSON.stringify(buildRootPillar('imported', 1)),
  'estate.jsonl': JSON.stringify(buildRootPillar('imported', 1)),
  'pillars.csv': 'target,name,value\nroot,imported,1',
  'changes.yaml': '[{op: set, tgt_type: root, name: motd, value: two}]',
  'rule.yaml': '{field: os.name, op: eq, value: Debian}',
  'inventory.yaml': 'os: {name: Debian}',
  'grains.json': '{"shop-1.example": {"os": "Debian"}}',
  'minions.txt': 'shop-1.example',
  'minions/web-1.example.yaml': 'port: 80',
  'srv/pillar/top.sls': "base: {'web*': [web]}",
  'srv/pillar/web.sls': 'password: one',
  'vhosts.yaml': '[shop.example]',
  'db.yaml': 'user: shop',
  'motd/technique.yaml': '{name: Message, instances: merged}',
  'motd/init.sls': '{}',
  'welcome.yaml': 'line: Welcome',
  '.gitconfig': '[user]\nname = test\nemail = test@example.com',
  'policy.yaml': 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]',
  'tls.key': 'key',
  'saltbox.key': Buffer.alloc(32).toString('base64'),
  'order.json': '{"type":"object"}',
  'deploy.json': JSON.stringify(SCHEMA),
  'values.yaml': 'version: 1',
  'defaults.yaml': 'pin: 1',
  'secrets.yaml': 'pin: 1',
};

/** A token that predates every protection that the examples create. */
let approver: ReturnType<ApiClient['call']> | undefined;

/** Deletes whatever the examples created, and imports the estate again. */
export async function resetEstate(api: ApiClient): Promise<void> {
  const list = async (method: string, path: string, body?: Value) =>
    (toPlain((await api.call(method, path, body)).value ?? null) as { items: Record<string, string>[] })
      .items;
  const remove = (path: string) => api.send('DELETE', path, undefined, { 'if-match': '*' });
  approver ??= api.call('POST', '/tokens', { sub: 'lead', roles: ['viewer'] });
  const asApprover = { authorization: `Bearer ${((await approver).value as { token: string }).token}` };
  const emergencyHeaders = { 'if-match': '*', 'colonnade-reason': 'Reset' };
  for (const { id } of await list('GET', '/protections'))
    await api.call('DELETE', `/protections/${id}?emergency=true`, undefined, emergencyHeaders);
  const proposals = await list('GET', '/proposals');
  for (const { id, state } of proposals.filter((proposal) => proposal.waiting || proposal.state === 'open'))
    await api.call(
      'POST',
      `/proposals/${id}/${state === 'open' ? 'close' : 'acknowledge'}`,
      undefined,
      state === 'open' ? {} : asApprover,
    );
  for (const { id = '' } of await list('GET', '/schemas')) await remove(`/schemas/${encodeURIComponent(id)}`);
  for (const { pid } of await list('POST', '/pillars/search', {})) await remove(`/pillars/${pid}?force=true`);
  for (const { master, id } of await list('GET', '/minions'))
    await remove(`/masters/${master}/minions/${id}`);
  for (const path of ['/services', '/collections']) {
    for (const { id } of (await list('GET', path)).reverse()) await remove(`${path}/${id}`);
  }
  const body = new Blob([ESTATE.map((record) => JSON.stringify(record)).join('\n')]).stream();
  await (
    await api.stream('POST', '/import', { body, headers: { 'content-type': 'application/x-ndjson' } })
  ).text();
}

/** Publishes event number 1 as the service `shop`. */
export async function publishEvent(api: ApiClient): Promise<void> {
  const fetchBearerHeader = async (path: string, headers = {}) => {
    const { token } = (await api.call('POST', path, {}, headers)).value as { token: string };
    return { authorization: `Bearer ${token}` };
  };
  const identity = await fetchBearerHeader(
    '/identity/enrol',
    await fetchBearerHeader('/services/shop/enrolments'),
  );
  await api.call('POST', '/events', { id: '1', type: 'order.placed', data: {} }, identity);
}
