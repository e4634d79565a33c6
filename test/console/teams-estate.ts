import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { IF_ABSENT, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';

export type TeamsEstate = Awaited<ReturnType<typeof startTeamsEstate>>;

const COLLECTIONS = { linux: null, monitoring: null, web: 'linux', db: 'linux', 'web-prod': 'web' };
/** `web-3` is shared with the other team, and `db-2` is that team's minion in one of web's collections. */
const MINIONS = {
  'web-1': ['web-prod', 'monitoring'],
  'web-2': ['web'],
  'web-3': ['web', 'db'],
  'db-1': ['db', 'monitoring'],
  'db-2': ['web'],
};

const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
const onMinion = (minion_id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id });
const PILLARS = {
  ntp: { tgt_type: 'root', value: 'ntp.example' },
  kernel: { ...inCollection('linux'), value: 'lts' },
  agent_key: { ...inCollection('monitoring'), value: 'monitoring-secret', is_secret: true },
  postgres: { ...inCollection('db'), value: 17 },
  api_key: { ...inCollection('web'), value: 'web-secret', is_secret: true },
  workers: { ...inCollection('web'), value: 4 },
  motd: { ...onMinion('web-3'), value: 'shared' },
};

/** Starts an installation in which the teams web and db each have a little of everything. */
export async function startTeamsEstate() {
  await using setup = new AsyncDisposableStack();
  const SIGN_IN_FILE = path.join(setup.use(await tempDir('teams')).path, 'sign-in.json');
  await writeFile(SIGN_IN_FILE, JSON.stringify({ url: 'https://pillars.example', teams: SAMPLE_TEAMS }), {
    mode: 0o600,
  });
  const env = {
    SIGN_IN_FILE,
    DELIVERY_ATTEMPTS_S: '1',
    REQUESTS_PER_MINUTE: '100000',
    REQUESTS_BURST: '10000',
  };
  const { stack } = setup.use(await startTestStack({ exchangePort: 0, env }));
  const { url } = stack.api;
  const admin = { url, token: stack.secrets.adminToken };
  const createMember = async (sub: string, team: string, ...roles: string[]) => {
    const { token } = await sendOk(admin, 'POST /tokens', {
      sub,
      team_roles: roles.map((role) => ({ role, team })),
    });
    return { url, token: String(token) };
  };
  const editor = await createMember('token/ana', 'web', 'editor', 'secret-reader');
  const viewer = await createMember('token/ben', 'web', 'viewer');
  for (const sub of ['token/cy', 'token/di']) await createMember(sub, 'db', 'editor');

  await sendOk(admin, 'POST /masters', { id: 'm1', envs: ['prod'] });
  for (const [id, parent_id] of Object.entries(COLLECTIONS))
    await sendOk(admin, 'POST /collections', { id, name: id, parent_id });
  await moveSecrets({ admin });
  for (const [id, collections] of Object.entries(MINIONS))
    await sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections }, IF_ABSENT);
  const pids: Record<string, string> = {};
  for (const [name, pillar] of Object.entries(PILLARS))
    pids[name] = String((await sendOk(admin, 'POST /pillars', { name, ...pillar })).pid);
  await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
  for (const minion_id of ['web-2', 'db-1']) {
    const pillars = [{ name: 'version', value: '2.1' }];
    await sendOk(admin, 'POST /tasks', { tpl_id: 'deploy', minions: [{ master: 'm1', minion_id }], pillars });
  }

  const { register } = createExchangeTestClient(stack);
  const shop = await register('web-shop', { types: [{ type: 'order.placed' }] });
  const billing = await register('web-billing', { subscription: { events: ['web-shop:order.*'] } });
  await register('db-ledger', { subscription: { events: ['web-shop:order.*'] } });
  await shop.call('POST /events', { id: 'order-1', type: 'order.placed' });
  // An event that is fetched but never acknowledged becomes a dead letter.
  await eventually('the dead letter', async () => {
    await billing.call('POST /events/next', { wait_s: 1 });
    return (await sendOk(admin, 'GET /services/web-billing/subscription')).dead_letters === 1;
  });

  for (const [team, collection] of [
    ['web', 'web-prod'],
    ['db', 'db'],
  ])
    await sendOk(
      admin,
      `PUT /protections/${collection}`,
      { collection, approvers: [], approver_groups: [team] },
      IF_ABSENT,
    );

  const resources = setup.move();
  return { url, admin, editor, viewer, pids, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}
