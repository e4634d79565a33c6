// Every run starts from two teams and a master that has moved its tree's secrets.
import type { Draft } from './operations/operation.ts';
import { SERVICES } from './operations/services.ts';
import type { Step } from './run.ts';

const collection = (id: string, parent?: string) => ({ kind: 'createCollection', args: { id, parent } });
const rule = (id: string, field: string, pattern: string) => ({
  kind: 'setRule',
  args: { id, rule: { field, op: 'glob', pattern } },
});
const minion = (key: string, site: string, ...collections: string[]) => [
  { kind: 'sendGrains', args: { minion: key, site } },
  { kind: 'setMemberships', args: { minion: key, collections } },
];
const pillar = (address: string, value: unknown, options = {}) => ({
  kind: 'createPillar',
  args: { pillar: address, value, ...options },
});
const lookup = (name: string, value: unknown) =>
  pillar(`collection m1.secrets colonnade_secret/${name}`, value, { hidden: true });

const lookUp = (minion: string, ...lookups: [name: string, env: string][]) => ({
  kind: 'lookUp',
  args: { minion, lookups: lookups.map(([name, env]) => ({ name: `colonnade_secret/${name}`, env })) },
});

const DRAFTS: Draft[] = [
  { kind: 'enableReviews', args: {} },
  { kind: 'createTemplate', args: {} },
  collection('linux'),
  collection('m1.secrets'),
  ...['web', 'db'].map((id) => collection(id, 'linux')),
  ...['web-prod', 'shop'].map((id) => collection(id, 'web')),
  ...['pay', 'cache'].map((id) => collection(id, 'db')),
  rule('m1.secrets', 'master', 'm1'),
  rule('db', 'minion_id', 'db-*'),
  pillar('base host', 'example'),
  pillar('base port', 80),
  lookup('web/password', { '!secret': 'moved-web' }),
  lookup('db/password', { '!secret': 'moved-db' }),
  lookup('web/password;env=stage', { '!secret': 'moved-stage' }),
  lookup('dsn', { '!secret-text': `\${colonnade_secret/web/password}@\${host}` }),
  pillar('collection web host', 'www'),
  pillar('collection web web/token', { '!secret': 'token' }, { hidden: true }),
  pillar('collection db app', { password: { '!secret': 'postgres' }, other: { '!ref': 'port' } }),
  pillar('collection pay app_key', { '!secret': 'bank' }, { isWhole: true }),
  pillar('collection cache key', { '!secret': 'redis' }, { isWhole: true }),
  ...minion('m1/web-1', 'north', 'web'),
  ...minion('m1/web-2', 'south', 'web-prod'),
  ...minion('m1/db-1', 'north', 'pay', 'shop'),
  ...minion('m1/db-2', 'south'),
  ...SERVICES.map((id) => ({ kind: 'createService', args: { id } })),
  ...SERVICES.map((id) => ({ kind: 'createServiceKey', args: { id } })),
  { kind: 'giveCollections', args: { id: 'web-app', collections: ['shop'] } },
  { kind: 'giveCollections', args: { id: 'db-app', collections: [] } },
  // A service doesn't get the `port` of `base`, to which `db` refers.
  pillar('minion _services/db-app port', 8),
  { kind: 'giveCollections', args: { id: 'db-app', collections: ['cache'] } },
  lookUp('m1/web-1', ['dsn', 'stage']),
  lookUp('m1/web-2', ['web/password', 'prod']),
  lookUp('m1/db-1', ['db/password', 'base']),
  ...['web', 'db', 'shared'].map((repository) => ({ kind: 'createRepository', args: { repository } })),
];

/** They are numbered up to 0, so that the first random step is 1. */
export const FIRST_STEPS = DRAFTS.map(
  (draft, index): Step => ({ ...draft, n: index + 1 - DRAFTS.length, user: 'admin', way: 'direct' }),
);
