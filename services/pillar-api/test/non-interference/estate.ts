// An estate in which the web team's part is fixed, and everything that it can't read comes from `HiddenPart`.
import { randomBytes } from 'node:crypto';
import { renderExchangeAccounts } from '@colonnade/bus';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { moveSecrets, startMerger, startTeamsWorld } from '@colonnade/test-support/pillar-api/teams';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { inProcess } from '../in-process.ts';

/** Marks every name and value that the web team must never see. */
export const HIDDEN = 'hidden';
/** A value that only one of the estates hides, and that the web team tries. */
export const GUESS = 'guess';

export type HiddenPart = {
  /** Becomes part of every hidden name and value. */
  word: string;
  /** The db team's value for a name that both teams set. */
  guessable: string;
  /** The kinds of records that the db team has besides the fixed ones. */
  extras: readonly (typeof EXTRA_KINDS)[number][];
};
export const EXTRA_KINDS = ['pillar', 'collection', 'service', 'task', 'deleted', 'schema'] as const;
export const MAX_EXTRAS = 6;

export const SERVICE_TYPES = [{ type: 'order.placed', schema: { type: 'object' } }];

export const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
export const onMinion = (minion_id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id });
export const inEnv = (env: string) => ({ tgt_type: 'root', env });
export const toTaskMinions = (...ids: string[]) => ids.map((minion_id) => ({ master: 'm1', minion_id }));

export type TwinEstate = Awaited<ReturnType<typeof startTwinEstate>>;

export async function startTwinEstate(hiddenPart: HiddenPart, storeEnv: Record<string, string> = {}) {
  await using stack = new AsyncDisposableStack();
  const EXCHANGE_KEY = randomBytes(32).toString('base64url');
  const exchange = stack.use(await startTestNats({ configText: renderExchangeAccounts(EXCHANGE_KEY) }));
  const env = {
    ...storeEnv,
    EXCHANGE_URL: exchange.url,
    EXCHANGE_KEY,
    REQUESTS_PER_MINUTE: '1000000',
    REQUESTS_BURST: '1000000',
  };
  const platform = stack.use(await startOidcIssuer('https://pillars.example'));
  const ci = [{ name: 'web-ci', issuer: platform.url, claims: { sub: 'job' }, roles: [], life_s: 3600 }];
  // No audit-sink runs, so the queue must hold the record of every request.
  const bus = { maxAuditBytes: 2 ** 28, maxFileBytes: 2 ** 30 };
  const teams = stack.use(await startTeamsWorld({ env, bus, start: inProcess, signIn: { ci } }));
  stack.use(await startMerger(teams.world, storeEnv));
  const { admin } = teams;
  const hidden = `${HIDDEN}-${hiddenPart.word}`;
  /** The IDs and ticks that the server chose, by the names that requests use for them. */
  const handles = new Map<string, unknown>();
  const remove = (path: string) => sendOk(admin, `DELETE ${path}`, undefined, IF_MATCH_ANY);
  const addCollection = (id: string, parent_id?: string, name = id) =>
    sendOk(admin, 'POST /collections', { id, name, ...(parent_id && { parent_id }) });
  const addMinion = (id: string, ...collections: string[]) =>
    sendOk(admin, `PUT /masters/m1/minions/${id}`, { collections }, IF_ABSENT);
  const addTask = (minions: string[], value: string) =>
    sendOk(admin, 'POST /tasks', {
      tpl_id: 'deploy',
      minions: toTaskMinions(...minions),
      pillars: [{ name: 'version', value }],
    });
  const addSchema = (id: string, title: string) =>
    sendOk(admin, `PUT /schemas/${id}`, { schema: { title } }, IF_ABSENT);

  async function addPillar(handle: string, target: object, name: string, content: object, query = '') {
    const { pid, clock, id } = await sendOk(admin, `POST /pillars${query}`, { ...target, name, ...content });
    handles.set(handle, pid ?? id).set(`${handle}.tick`, clock ?? 1);
  }
  async function fill(handle: string, target: object, value: string, secretName: string): Promise<void> {
    await addPillar(handle, target, 'port', { value });
    await addPillar(`${handle}-secret`, target, secretName, { value, is_secret: true });
  }
  async function fillAndEmpty(handle: string, target: object, value: string): Promise<void> {
    await fill(handle, target, value, 'web/old');
    for (const name of [handle, `${handle}-secret`]) await remove(`/pillars/${handles.get(name)}`);
  }

  // Members get their tokens first, so that no token's age tells the reused IDs apart.
  const job = await sendOk(admin, 'POST /sign-in', {
    ci: 'web-ci',
    token: await platform.sign({ sub: 'job' }),
  });
  const members = {
    ci: { url: admin.url, token: job.token },
    viewer: await teams.createMember('web', ['viewer'], 'viewer'),
    editor: await teams.createMember('web', ['editor'], 'editor'),
    reader: await teams.createMember('web', ['secret-reader'], 'reader'),
    member: await teams.createMember('web', undefined, 'member'),
  };
  const adminNamesake = await createToken(admin, 'member', 'admin');
  await teams.createMember('db', undefined, `${hidden}-lead`);
  const changes = await fetch(`${admin.url}/changes?once=true`, {
    headers: { authorization: `Bearer ${admin.token}` },
  });
  const [, firstEventId = ''] = /^id: (.+)$/mu.exec(await changes.text()) ?? [];
  handles.set('incarnation', firstEventId.split('.')[0]);
  handles.set('platform', platform.url);
  const subscription = { events: ['pillar.*', 'minion.*', 'collection.*', 'task.*', 'proposal.*'] };
  await sendOk(members.member, 'POST /services', { id: 'web-listener', types: [], subscription });
  await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
  await addPillar('template', { tgt_type: 'task_tpl', tgt_id: 'deploy' }, 'version', { value: hidden });
  await sendOk(admin, 'POST /masters', { id: 'm2', envs: [hidden] });
  await moveSecrets(teams);
  await addCollection('web-prod', 'web');
  for (const id of ['web-app', 'web-empty', 'web-bare']) await addCollection(id, 'web');
  await addCollection('db-prod', 'db', hidden);

  // The IDs `cache` and `web-reused` had earlier owners.
  const moveWeb1 = (...collections: string[]) =>
    sendOk(admin, 'PUT /masters/m1/minions/web-1', { collections }, IF_MATCH_ANY);
  await addMinion('web-1');
  for (const id of ['cache', 'db-gone']) {
    await addCollection(id, 'db', hidden);
    await moveWeb1(id);
    await fillAndEmpty(id, inCollection(id), hidden);
    await moveWeb1('web-app', 'monitoring');
    await remove(`/collections/${id}`);
  }
  await addCollection('cache', 'web');
  await addMinion('web-reused', 'db');
  await fillAndEmpty('web-reused', onMinion('web-reused'), hidden);
  await remove('/masters/m1/minions/web-reused');
  await addMinion('web-reused', 'cache');

  await addMinion('web-movable', 'web-app');
  await addMinion('web-2', 'web-prod');
  await addMinion('web-spare', 'web');
  await addMinion('web-retired');
  await addMinion('web-shared', 'web-app', 'db');
  await addMinion('db-1', 'db', 'monitoring');
  await addMinion(`db-${hidden}-1`, 'db', 'web-app');
  await addMinion(`db-${hidden}-2`, 'db-prod');
  const facts = { master: 'm1', os: { name: 'Debian', version: '13' } };
  for (const [minion_id, hostname] of Object.entries({
    'web-1': 'web',
    'web-new': 'web',
    'web-pending': 'web',
    'db-1': hidden,
  }))
    await sendOk(admin, 'POST /inventories', { ...facts, minion_id, hostname });

  await fill('web', inCollection('web-app'), 'own', 'web/password');
  await fill('web-1', onMinion('web-1'), 'own', 'web/key');
  await fillAndEmpty('web-deleted', inCollection('web-empty'), 'own');
  await addPillar('generated', inCollection('web-app'), 'app', {
    outline: { password: { '!generate': { type: 'password' } } },
  });
  const shared = { base: inEnv('base'), prod: inEnv('prod'), linux: inCollection('linux') };
  for (const [handle, target] of Object.entries({ ...shared, monitoring: inCollection('monitoring') })) {
    await addPillar(handle, target, 'port', { value: 'shared' });
    await addPillar(`${handle}-secret`, target, 'shared/password', { value: hidden, is_secret: true });
  }
  await fill('stage', inEnv('stage'), hiddenPart.guessable, 'web/stage');
  await fill('db-1', onMinion('db-1'), hidden, 'db/key');
  await addPillar('db', inCollection('db'), 'port', { value: hiddenPart.guessable });
  await addPillar('db-secret', inCollection('db'), 'db/password', { value: hidden, is_secret: true });
  await addPillar('db-reference', inCollection('db'), hidden, { outline: { '!ref': 'port' } });
  const lookup = { outline: { '!secret': hidden }, hidden: true };
  await addPillar('lookup', inCollection('m1.secrets'), `colonnade_secret/${hidden}`, lookup);
  await addSchema('collection:web-app:port', 'own');
  await addSchema('collection:db:port', hidden);

  handles.set('web-task', (await addTask(['web-spare'], 'own')).id);
  handles.set('db-task', (await addTask(['db-1'], hidden)).id);
  handles.set('mixed-task', (await addTask(['web-shared', 'db-1'], hidden)).id);
  for (const id of ['web-shop', 'db-sync']) {
    const types =
      id === 'web-shop' ? SERVICE_TYPES : [...SERVICE_TYPES, { type: `${HIDDEN}.${hiddenPart.word}` }];
    await sendOk(admin, 'POST /services', { id, types });
    const collections = [id === 'web-shop' ? 'web' : 'db'];
    await sendOk(admin, `PUT /services/${id}?emergency=true`, { collections }, IF_MATCH_ANY);
    handles.set(`${id}-enrollment`, (await sendOk(admin, `POST /services/${id}/enrolments`, {})).id);
  }

  // Each extra takes two ticks, and so does each filler, so that the clocks of both estates agree.
  let touches = 0;
  const touch = () =>
    sendOk(admin, `PUT /pillars/${handles.get('db-1')}`, { value: `${hidden}-${touches++}` }, IF_MATCH_ANY);
  for (let index = 0; index < MAX_EXTRAS; index += 1) {
    const name = `${hidden}-${index}`;
    const kind = hiddenPart.extras[index];
    if (kind === 'pillar' || kind === 'deleted')
      await addPillar('extra', onMinion('db-1'), name, { value: hidden });
    else if (kind === 'collection') await addCollection(name, 'db');
    else if (kind === 'service')
      await sendOk(admin, 'POST /services', { id: `db-${name}`, types: SERVICE_TYPES });
    else if (kind === 'task') await addTask(['db-1'], hidden);
    else if (kind === 'schema') await addSchema(`collection:db:${name}`, hidden);
    else await touch();
    await (kind === 'deleted' ? remove(`/pillars/${handles.get('extra')}`) : touch());
  }

  const trusts = [{ ci: 'web-ci', may: 'apply', allow: ['secret-refs'] }];
  await sendOk(admin, 'POST /repositories', { id: 'web', team: 'web', trusts });
  await sendOk(admin, 'POST /repositories', { id: 'db', team: 'db' });
  await sendOk(admin, 'PUT /protections/web', { collection: 'web-prod', approvers: ['member'] }, IF_ABSENT);
  const approvers = [`${hidden}-lead`];
  await sendOk(admin, 'PUT /protections/db', { collection: 'db-prod', approvers }, IF_ABSENT);
  for (const handle of ['web-proposal', 'web-spare-proposal'])
    await addPillar(handle, inCollection('web-prod'), handle, { value: 'own' }, '?propose=true');
  await addPillar('db-proposal', inCollection('db-prod'), hidden, { value: hidden }, '?propose=true');
  await addPillar('emergency', inCollection('web-prod'), 'urgent', { value: 'own' }, '?emergency=true');
  handles.set(
    'emergency',
    ((await sendOk(admin, 'GET /proposals?state=overridden')).items as JsonRow[])[0]?.id,
  );

  /** Returns every event that the team's own subscription has received. */
  async function drainEvents(): Promise<string[]> {
    const enrollment = await sendOk(members.member, 'POST /services/web-listener/enrolments', {});
    const identity = await sendOk({ ...admin, token: enrollment.token }, 'POST /identity/enrol', {
      secret: randomBytes(32).toString('hex'),
    });
    const listener = { ...admin, token: identity.token };
    await addCollection('last', 'web');
    await addPillar('last', inCollection('last'), 'last_event', { value: 1 });
    const events: string[] = [];
    await waitFor('the last event', async () => {
      const items = (await sendOk(listener, 'POST /events/next', { limit: 100, wait_s: 1 }))
        .items as JsonRow[];
      if (items.length === 0) return false;
      events.push(...items.map(({ event }) => JSON.stringify(event)));
      await sendOk(listener, 'POST /events/ack', { receipts: items.map(({ receipt }) => receipt) });
      return events.some((event) => event.includes('last_event'));
    });
    return events;
  }

  const resources = stack.move();
  return {
    admin,
    adminNamesake,
    members,
    drainEvents,
    handles,
    firstEventId,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
