// The operations of the `growth` figure. They use only the HTTP API and the CLI, so they also run on earlier releases.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { LIMITS } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { fromPlain, toPlain } from '@colonnade/value';
import { programOf } from '../../support/bundles.ts';
import type { BenchStack } from './bench-stack.ts';
import { MASTER, type Shape, settingsOf } from './growing-estate.ts';

export type Operation = {
  what: string;
  /** The records that the job must read more of in a larger estate, if any. */
  needs?: string;
  /** Runs before each `run`, and is not measured. */
  prepare?(): Promise<unknown>;
  run(): Promise<unknown>;
};

const OUTCOME = { prefer: 'outcome' };
const ANY = { 'if-match': '*' };
const NEW = { 'if-none-match': '*' };

/** Protects the collection `prod`, and returns the operations in the order in which they must run. */
export async function prepareOperations({ api, stack }: BenchStack, shape: Shape): Promise<Operation[]> {
  const ask = async (request: string, body?: object, headers = {}, client: ApiClient = api) => {
    const [method = '', path = ''] = request.split(' ');
    const sent = { 'colonnade-reason': 'Benchmark', ...headers };
    const { value } = await client.call(method, path, body && fromPlain(body), sent);
    return toPlain(value ?? null) as Record<string, string>;
  };
  const download = async (path: string) => (await api.stream('GET', path)).arrayBuffer();
  const find = async (filter: object, name: string) => {
    const { items } = await ask('POST /pillars/search', { ...filter, name });
    return (items as unknown as [{ pid: string }])[0].pid;
  };
  const inRole = async (n: number, name: string) => {
    const { pillars } = await ask(`GET /collections/role-${n}`);
    const all = pillars as unknown as { pid: string; name: string }[];
    return all.find((one) => one.name === name)?.pid;
  };
  const member = shape.minion(2).id;
  const pids = {
    plain: await inRole(2, 'service2_1'),
    referenced: await inRole(2, 'service2_0'),
    protected: await inRole(0, 'service0_1'),
    own: await find({ scopes: [`minion_id:${member};master:${MASTER}`] }, 'network'),
    base: await find({ scopes: ['base'] }, 'base_0'),
    reference: await find({ scopes: ['base'] }, 'location'),
  };
  let revision = 1;
  const write = (pid: string | undefined, headers = {}, query = '') =>
    ask(`PUT /pillars/${pid}${query}`, { value: settingsOf(++revision) }, { ...ANY, ...headers });

  const { token = '' } = await ask('POST /tokens', { sub: 'lead', roles: ['viewer'] });
  const approver = createApiClient(stack.api.url, token);
  const approveAndApply = async ({ id }: Record<string, string>) => {
    const { digest } = await ask(`GET /proposals/${id}/effects`, undefined, {}, approver);
    await ask(`POST /proposals/${id}/approve`, { digest }, {}, approver);
    await ask(`POST /proposals/${id}/apply`);
  };
  let isProtected = false;
  const protect = async (isWanted: boolean) => {
    if (isWanted === isProtected) return;
    if (isWanted) await ask('PUT /protections/prod', { collection: 'prod', approvers: ['lead'] }, NEW);
    else await ask('DELETE /protections/prod?propose=true', undefined, ANY).then(approveAndApply);
    isProtected = isWanted;
  };
  await protect(true);

  const register = async () => {
    const id = `new-${++revision}.example`;
    await ask('POST /inventories', { master: MASTER, minion_id: id, ...shape.minion(3).facts });
    await ask(`PUT /masters/${MASTER}/minions/${id}`, { collections: [] }, NEW);
  };
  const rule = () => ({ field: 'roles', op: 'in', values: ['role-2', `unused-${++revision}`] });
  const location = () => ({ site: { '!ref': 'colonnade:grains:site' }, revision: ++revision });
  const health = () => ask('GET /health');
  const pull = () => download('/estate-files');
  const since = new Date().toISOString();
  const findRecent = ['audit', 'find', '--log', stack.auditLog, '--since', since];
  const ofMember = `master=${MASTER}&minion_id=${member}`;
  return [
    {
      what: '`audit find --since`',
      run: () => promisify(execFile)(process.execPath, [programOf('colonnade'), ...findRecent]),
    },
    { what: '`health`, nothing changed', run: health },
    { what: '`health` after a write to one role', prepare: () => write(pids.plain), run: health },
    { what: '`health` after a write to one minion', prepare: () => write(pids.own), run: health },
    { what: 'a write to one role', run: () => write(pids.plain) },
    { what: 'a write to one role, with its outcome', run: () => write(pids.plain, OUTCOME) },
    { what: "a write to one role's referenced pillar", run: () => write(pids.referenced) },
    { what: 'a write to one minion, with its outcome', run: () => write(pids.own, OUTCOME) },
    {
      what: 'proposing, approving and applying a write to one role',
      run: () => write(pids.protected, {}, '?propose=true').then(approveAndApply),
    },
    { what: 'registering a minion with its inventory', run: register },
    { what: "a pillar's history", run: () => ask(`GET /pillars/${pids.base}/versions`) },
    { what: '`explain`', run: () => ask(`GET /explain?${ofMember}`) },
    { what: '`audit list --limit 50`', run: () => ask('GET /audit?limit=50') },
    {
      what: "a rule's preview",
      needs: 'every inventory',
      run: () => ask('POST /collections/role-2/rule/preview', { rule: rule() }),
    },
    {
      what: '`health` after a write to a plain value in `base`',
      prepare: () => protect(false).then(() => write(pids.base)),
      run: health,
    },
    // Only slow operations come after this one, because a background job then checks the rule once more.
    {
      what: 'changing one rule',
      needs: 'every inventory',
      run: () => ask('PUT /collections/role-2/rule', rule(), ANY),
    },
    {
      what: '`health` after a write to a reference in `base`',
      needs: 'every minion',
      prepare: () => ask(`PUT /pillars/${pids.reference}/outline?force=true`, { outline: location() }, ANY),
      run: health,
    },
    {
      what: 'proposing, approving and applying a write to `base`',
      needs: 'every minion',
      prepare: () => protect(true),
      run: () => write(pids.base, {}, '?propose=true').then(approveAndApply),
    },
    // Each minion has a pillar, so an estate of this size must be split over several repositories.
    shape.minions < LIMITS.importRecords
      ? { what: "`pull`, the server's part", needs: 'every record', run: pull }
      : {
          what: `\`pull\`, until it is refused at its limit of ${LIMITS.importRecords.toLocaleString('en')} records`,
          needs: 'every record',
          run: () => assert.rejects(pull(), { code: 'too_large' }),
        },
    { what: '`export`', needs: 'every record', run: () => download('/export?format=json') },
  ];
}
