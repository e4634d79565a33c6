import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { isMapping, orderedEntries, parseValue, type Value } from '@colonnade/value';
import { type Db, Double, Int32, Long, ObjectId } from 'mongodb';

/** A small estate in Salt.Box's storage format, and the pillars that its minions get. */

/** Salt.Box's `pillars_kek_b64`. */
export const SALT_BOX_KEY = Buffer.alloc(32, 'a key for tests').toString('base64');
/** Every secret contains this string, and nothing else does. */
export const SECRET_MARK = 's3cret';

const toHexId = (number: number) => `69d4${number.toString(16).padStart(20, '0')}`;
/** The `_id` of each document that another document refers to. */
export const SALT_BOX_IDS = {
  root: toHexId(1),
  eu: toHexId(2),
  web: toHexId(3),
  debian: toHexId(4),
  web1: toHexId(11),
  web2: toHexId(12),
  db1: toHexId(13),
  otherWeb1: toHexId(14),
  stray: toHexId(15),
  formerWeb1: toHexId(16),
  deleted: toHexId(17),
  deploy: toHexId(21),
  running: toHexId(31),
  waiting: toHexId(32),
  finished: toHexId(33),
};
/** The author of the collections' pillars. */
export const AUTHOR = 'ann';
/** The accepted masters. */
export const MASTERS = ['m1', 'm2'] as const;

const collectionEnv = (id: string) => `collection:${id};user:${AUTHOR}`;
const TYPES = '{"z":3.0,"443":9223372036854775807,"22":-1,"a":[null,true,0.1,"é😀"]}';
// biome-ignore lint/suspicious/noTemplateCurlyInString: it looks like a reference, and must stay text
const MARKERS = '{"a":{"!ref":"motd"},"b":{"!secret":"x"},"!int 1":"${motd}","c":{"$ref":"x","$id":1}}';

/** The values are JSON strings, because JavaScript cannot represent `3.0` or this key order. */
const ROOT = { markers: MARKERS, motd: '"hello"', token: '"root s3cret"', types: TYPES, workers: '1' };
const EU = { region: '"eu"', workers: '2' };
const WEB = { tls: '{"bits":2048,"key":"web s3cret","ratio":2.0}', workers: '4' };
const DEBIAN = { apt: '"deb.example"' };
const WEB_1 = { motd: '"web-1"', password: '"web-1 s3cret"' };
const DB_1 = { password: '"db-1 s3cret"' };
const RUNNING = { deploy_key: '"task s3cret"', motd: '"deploying"', version: '"1.10"' };
const WAITING = { reboot: 'true' };

function buildMergeCase(
  master: string,
  minionId: string,
  pillarenv: string,
  ...scopes: Record<string, string>[]
) {
  const members = Object.entries(Object.assign({}, ...scopes)).sort(([a], [b]) => (a < b ? -1 : 1));
  const pillar = `{${members.map(([name, json]) => `"${name}":${json}`).join(',')}}`;
  return { master, minionId, pillarenv, pillar };
}

/**
 * The responses that Salt.Box's merge rules produce. `pillar` is JSON as `stringifyOrdered` writes it, with sorted names.
 */
export const EXPECTED_MERGES = [
  buildMergeCase('m1', 'web-1', 'base', ROOT, WEB_1),
  buildMergeCase('m1', 'web-2', 'base', ROOT),
  buildMergeCase('m1', 'db-1', 'base', ROOT, DB_1),
  buildMergeCase('m2', 'web-1', 'base', ROOT),
  buildMergeCase('m1', 'web-1', `base,${collectionEnv(SALT_BOX_IDS.web)}`, ROOT, EU, WEB, WEB_1),
  buildMergeCase('m1', 'web-2', `${collectionEnv(SALT_BOX_IDS.web)},base`, EU, WEB, ROOT),
  buildMergeCase('m1', 'db-1', `base,${collectionEnv(SALT_BOX_IDS.eu)}`, ROOT, EU, DB_1),
  buildMergeCase('m1', 'web-1', `base,task:${SALT_BOX_IDS.running}`, ROOT, RUNNING, WEB_1),
  buildMergeCase('m1', 'web-2', `base,task:${SALT_BOX_IDS.running}`, ROOT, RUNNING),
  buildMergeCase('m1', 'db-1', `base,task:${SALT_BOX_IDS.waiting}`, ROOT, WAITING, DB_1),
];

/** Each minion's pillar for `auto`, which exists only in Colonnade and covers all of the minion's collections. */
export const EXPECTED_AUTO_MERGES = [
  buildMergeCase('m1', 'web-1', 'auto', ROOT, EU, WEB, DEBIAN, WEB_1),
  buildMergeCase('m1', 'web-2', 'auto', ROOT, EU, WEB),
  buildMergeCase('m1', 'db-1', 'auto', ROOT, EU, DEBIAN, DB_1),
  buildMergeCase('m2', 'web-1', 'auto', ROOT),
];

const resolveSibling = (file: string) => fileURLToPath(new URL(file, import.meta.url));

/** Returns a Python interpreter that has `cryptography` and FastStream. */
export async function ensureSaltBoxPython(): Promise<string> {
  return await ensureVenv('salt-box', await readRequirements(resolveSibling('requirements.txt')), '3.11');
}

const toDate = (day: number) => new Date(Date.UTC(2026, 0, day));
const buildTimestamps = (day = 10) => ({ created: toDate(day), modified: toDate(day) });
const buildBaseFields = (id: string) => ({ _id: new ObjectId(id), ...buildTimestamps() });
const buildUser = (sub: string) => ({ sub, email: `${sub}@example.org`, email_verified: true, name: sub });

/** Fills an empty database. Every document is either adoptable or left out without a prompt. */
export async function seedSaltBox(db: Db): Promise<void> {
  const documents = { ...buildFleet(), ...buildTasks(), pillars: await buildPillars() };
  for (const [name, rows] of Object.entries(documents)) await db.collection(name).insertMany(rows);
}

function buildFleet() {
  const buildMaster = (id: string, status: string) => ({
    master_id: id,
    title: id,
    status,
    ...buildTimestamps(),
  });
  const buildMinion = (id: string, master: string, name: string, grains: object) => {
    return { ...buildBaseFields(id), minion_id: name, master, grains, last_activity: toDate(20) };
  };
  const buildCollection = (
    slug: keyof typeof SALT_BOX_IDS,
    title: string,
    parent: string | null,
    query: object,
  ) => {
    const ownership = { parent_id: parent && new ObjectId(parent), owner_id: parent ? 'bob' : 'system' };
    return { ...buildBaseFields(SALT_BOX_IDS[slug]), slug, title, ...ownership, query };
  };
  return {
    master: [buildMaster('m1', 'accepted'), buildMaster('m2', 'accepted'), buildMaster('m3', 'rejected')],
    minions: [
      buildMinion(SALT_BOX_IDS.web1, 'm1', 'web-1', { site: 'eu', os: 'Debian' }),
      buildMinion(SALT_BOX_IDS.web2, 'm1', 'web-2', { site: 'eu', os: 'Rocky' }),
      buildMinion(SALT_BOX_IDS.db1, 'm1', 'db-1', { site: 'eu', os: 'Debian' }),
      buildMinion(SALT_BOX_IDS.otherWeb1, 'm2', 'web-1', { site: 'us', os: 'Rocky' }),
      buildMinion(SALT_BOX_IDS.stray, 'm3', 'stray', { site: 'eu', os: 'Debian' }),
    ],
    minion_collections: [
      buildCollection('web', 'Web servers', SALT_BOX_IDS.eu, {
        minion_id: { $regex: '^WEB', $options: 'i' },
      }),
      buildCollection('root', 'Root collection', null, {}),
      buildCollection('eu', 'Europe', SALT_BOX_IDS.root, { 'grains.site': 'eu' }),
      buildCollection('debian', 'Debian', SALT_BOX_IDS.root, {
        $and: [{ 'grains.os': { $in: ['Debian'] } }],
      }),
    ],
  };
}

function buildTasks() {
  const buildTask = (id: string, template: string | null) => ({
    ...buildBaseFields(id),
    task_template_id: template && new ObjectId(template),
    target_collection_id: new ObjectId(SALT_BOX_IDS.root),
    user: buildUser(AUTHOR),
    fun: 'state.apply',
  });
  const buildStatuses = (id: string, ...types: string[]) =>
    types.map((type, i) => ({ task_id: new ObjectId(id), type, ...buildTimestamps(10 + i) })).reverse();
  const buildTargets = (id: string, ...minions: string[]) =>
    minions.map((minionId) => ({
      task_id: new ObjectId(id),
      minion_inner_id: new ObjectId(minionId),
      ...buildTimestamps(),
    }));
  const pillar = {
    type: 'object',
    properties: { version: { $ref: '#/definitions/version' }, deploy_key: { type: 'string' } },
  };
  const schema = {
    $schema: 'http://json-schema.org/draft-04/schema#',
    properties: { kwargs: { properties: { pillar: { $ref: '#/definitions/pillar' } } } },
    definitions: { pillar, version: { type: 'string' } },
  };
  const template = { name: 'deploy', title: 'Deploy', fun: 'state.apply', secret_pillars: ['deploy_key'] };
  return {
    task_templates: [
      { ...buildBaseFields(SALT_BOX_IDS.deploy), ...template, json_schema: schema, ui_schema: {} },
    ],
    tasks: [
      buildTask(SALT_BOX_IDS.running, SALT_BOX_IDS.deploy),
      buildTask(SALT_BOX_IDS.waiting, null),
      buildTask(SALT_BOX_IDS.finished, SALT_BOX_IDS.deploy),
    ],
    task_statuses: [
      ...buildStatuses(SALT_BOX_IDS.running, 'created', 'running'),
      ...buildStatuses(SALT_BOX_IDS.waiting, 'created', 'wait_minions'),
      ...buildStatuses(SALT_BOX_IDS.finished, 'created', 'running', 'finished'),
    ],
    task_minions: [
      ...buildTargets(SALT_BOX_IDS.running, SALT_BOX_IDS.web1, SALT_BOX_IDS.web2),
      ...buildTargets(SALT_BOX_IDS.waiting, SALT_BOX_IDS.db1),
      ...buildTargets(SALT_BOX_IDS.finished, SALT_BOX_IDS.web1),
    ],
  };
}

async function buildPillars() {
  const buildScopeEntries = (
    type: string,
    id: string,
    pillarenv: string,
    values: Record<string, string>,
    day = 10,
  ) =>
    Object.entries(values).map(([name, json]) => ({
      json,
      document: {
        name,
        is_secret: json.includes(SECRET_MARK),
        tgt_type: type,
        tgt_id: new ObjectId(id),
        pillarenv,
        created_by: buildUser(AUTHOR),
        ...buildTimestamps(day),
      },
    }));
  const entries = [
    ...buildScopeEntries('root', SALT_BOX_IDS.root, 'base', ROOT),
    ...buildScopeEntries('collection', SALT_BOX_IDS.eu, collectionEnv(SALT_BOX_IDS.eu), EU),
    ...buildScopeEntries('collection', SALT_BOX_IDS.web, collectionEnv(SALT_BOX_IDS.web), WEB),
    ...buildScopeEntries('collection', SALT_BOX_IDS.debian, collectionEnv(SALT_BOX_IDS.debian), DEBIAN),
    // web-1 was deleted and has registered again. Its earlier pillars still apply, unless a newer one has the same
    // name.
    ...buildScopeEntries(
      'minion',
      SALT_BOX_IDS.formerWeb1,
      'minion_id:web-1;master:m1',
      { ...WEB_1, motd: '"former"' },
      1,
    ),
    ...buildScopeEntries('minion', SALT_BOX_IDS.web1, 'minion_id:web-1;master:m1', { motd: WEB_1.motd }),
    ...buildScopeEntries('minion', SALT_BOX_IDS.db1, 'minion_id:db-1;master:m1', DB_1),
    ...buildScopeEntries('minion', SALT_BOX_IDS.deleted, 'minion_id:gone;master:m1', { motd: '"gone"' }),
    ...buildScopeEntries('task', SALT_BOX_IDS.running, `task:${SALT_BOX_IDS.running}`, RUNNING),
    ...buildScopeEntries('task', SALT_BOX_IDS.waiting, `task:${SALT_BOX_IDS.waiting}`, WAITING),
    ...buildScopeEntries('task', SALT_BOX_IDS.finished, `task:${SALT_BOX_IDS.finished}`, {
      version: '"1.9"',
    }),
    ...buildScopeEntries('task_tpl', SALT_BOX_IDS.deploy, `task_tpl:${SALT_BOX_IDS.deploy};user:${AUTHOR}`, {
      version: '"1.10"',
    }),
  ];
  const secrets = entries.filter(({ document }) => document.is_secret);
  const sealed = await encrypt(
    secrets.map(({ json, document: { tgt_type, tgt_id, pillarenv, name } }) => {
      // Some versions of Salt.Box add the prefix `pillars:`.
      const prefix = tgt_id.equals(SALT_BOX_IDS.db1) ? 'pillars:' : '';
      return { aad: `${prefix}${tgt_type}:${tgt_id}:${pillarenv}:${name}`, json };
    }),
  );
  return entries.map((entry) => ({
    ...entry.document,
    value: sealed[secrets.indexOf(entry)] ?? toBson(parseValue(entry.json)),
  }));
}

async function encrypt(secrets: readonly { aad: string; json: string }[]): Promise<object[]> {
  const running = promisify(execFile)(await ensureSaltBoxPython(), [resolveSibling('encrypt.py')]);
  running.child.stdin?.end(JSON.stringify({ key: SALT_BOX_KEY, kid: 'v1', secrets }));
  return JSON.parse((await running).stdout);
}

/** Converts a value as Python's driver would write it. Maps preserve the key order. */
function toBson(value: Value): unknown {
  if (typeof value === 'number') return new Double(value);
  if (typeof value === 'bigint')
    return BigInt.asIntN(32, value) === value ? new Int32(Number(value)) : Long.fromBigInt(value);
  if (Array.isArray(value)) return value.map(toBson);
  return isMapping(value)
    ? new Map(orderedEntries(value).map(([key, member]) => [key, toBson(member)]))
    : value;
}
