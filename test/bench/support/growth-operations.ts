// The operations of the `growth` figure. They use only the HTTP API and the CLI, so they also run on earlier releases.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { LIMITS } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { getProgramPath } from '@colonnade/test-support/bundles';
import { fromPlain, toPlain } from '@colonnade/value';
import type { BenchStack } from './bench-stack.ts';
import { buildSettings, type EstateShape, MASTER } from './growing-estate.ts';

export type GrowthOperation = {
  what: string;
  /** The records that the job must read more of in a larger estate, if any. */
  needs?: string;
  /** Runs before each `run`, and is not measured. */
  prepare?(): Promise<unknown>;
  run(): Promise<unknown>;
};

const PREFER_OUTCOME = { prefer: 'outcome' };
const IF_EXISTS = { 'if-match': '*' };
const IF_ABSENT = { 'if-none-match': '*' };

/** Protects the collection `prod`, and returns the operations in the order in which they must run. */
export async function prepareGrowthOperations(
  { api, stack }: BenchStack,
  shape: EstateShape,
): Promise<GrowthOperation[]> {
  const callApi = async (request: string, body?: object, headers = {}, client: ApiClient = api) => {
    const [method = '', path = ''] = request.split(' ');
    const requestHeaders = { 'colonnade-reason': 'Benchmark', ...headers };
    const { value } = await client.call(method, path, body && fromPlain(body), requestHeaders);
    return toPlain(value ?? null) as Record<string, string>;
  };
  const download = async (path: string) => (await api.stream('GET', path)).bytes();
  const findPid = async (filter: object, name: string) => {
    const { items } = await callApi('POST /pillars/search', { ...filter, name });
    return (items as unknown as [{ pid: string }])[0].pid;
  };
  const findRolePid = async (roleIndex: number, name: string) => {
    const { pillars } = await callApi(`GET /collections/role-${roleIndex}`);
    const rolePillars = pillars as unknown as { pid: string; name: string }[];
    return rolePillars.find((pillar) => pillar.name === name)?.pid;
  };
  const member = shape.minion(2).id;
  const pids = {
    plain: await findRolePid(2, 'service2_1'),
    referenced: await findRolePid(2, 'service2_0'),
    protected: await findRolePid(0, 'service0_1'),
    own: await findPid({ scopes: [`minion_id:${member};master:${MASTER}`] }, 'network'),
    base: await findPid({ scopes: ['base'] }, 'base_0'),
    reference: await findPid({ scopes: ['base'] }, 'location'),
  };
  let revision = 1;
  const write = (pid: string | undefined, headers = {}, query = '') =>
    callApi(
      `PUT /pillars/${pid}${query}`,
      { value: buildSettings(++revision) },
      { ...IF_EXISTS, ...headers },
    );

  const { token = '' } = await callApi('POST /tokens', { sub: 'lead', roles: ['viewer'] });
  const approver = createApiClient(stack.api.url, token);
  const approveAndApply = async ({ id }: Record<string, string>) => {
    const { digest } = await callApi(`GET /proposals/${id}/effects`, undefined, {}, approver);
    await callApi(`POST /proposals/${id}/approve`, { digest }, {}, approver);
    await callApi(`POST /proposals/${id}/apply`);
  };
  let isProtected = false;
  const setProtected = async (shouldProtect: boolean) => {
    if (shouldProtect === isProtected) return;
    if (shouldProtect)
      await callApi('PUT /protections/prod', { collection: 'prod', approvers: ['lead'] }, IF_ABSENT);
    else await callApi('DELETE /protections/prod?propose=true', undefined, IF_EXISTS).then(approveAndApply);
    isProtected = shouldProtect;
  };
  await setProtected(true);

  const register = async () => {
    const id = `new-${++revision}.example`;
    await callApi('POST /inventories', { master: MASTER, minion_id: id, ...shape.minion(3).facts });
    await callApi(`PUT /masters/${MASTER}/minions/${id}`, { collections: [] }, IF_ABSENT);
  };
  const rule = () => ({ field: 'roles', op: 'in', values: ['role-2', `unused-${++revision}`] });
  const location = () => ({ site: { '!ref': 'colonnade:grains:site' }, revision: ++revision });
  const health = () => callApi('GET /health');
  const pull = () => download('/estate-files');
  const since = new Date().toISOString();
  const auditFindArgs = ['audit', 'find', '--log', stack.auditLog, '--since', since];
  const memberQuery = `master=${MASTER}&minion_id=${member}`;
  return [
    {
      what: '`audit find --since`',
      run: () => promisify(execFile)(process.execPath, [getProgramPath('colonnade'), ...auditFindArgs]),
    },
    { what: '`health`, nothing changed', run: health },
    { what: '`health` after a write to one role', prepare: () => write(pids.plain), run: health },
    { what: '`health` after a write to one minion', prepare: () => write(pids.own), run: health },
    { what: 'a write to one role', run: () => write(pids.plain) },
    { what: 'a write to one role, with its outcome', run: () => write(pids.plain, PREFER_OUTCOME) },
    { what: "a write to one role's referenced pillar", run: () => write(pids.referenced) },
    { what: 'a write to one minion, with its outcome', run: () => write(pids.own, PREFER_OUTCOME) },
    {
      what: 'proposing, approving and applying a write to one role',
      run: () => write(pids.protected, {}, '?propose=true').then(approveAndApply),
    },
    { what: 'registering a minion with its inventory', run: register },
    { what: "a pillar's history", run: () => callApi(`GET /pillars/${pids.base}/versions`) },
    { what: '`explain`', run: () => callApi(`GET /explain?${memberQuery}`) },
    { what: '`audit list --limit 50`', run: () => callApi('GET /audit?limit=50') },
    {
      what: "a rule's preview",
      needs: 'every inventory',
      run: () => callApi('POST /collections/role-2/rule/preview', { rule: rule() }),
    },
    {
      what: '`health` after a write to a plain value in `base`',
      prepare: () => setProtected(false).then(() => write(pids.base)),
      run: health,
    },
    // Only slow operations come after this one, because a background job then checks the rule once more.
    {
      what: 'changing one rule',
      needs: 'every inventory',
      run: () => callApi('PUT /collections/role-2/rule', rule(), IF_EXISTS),
    },
    {
      what: '`health` after a write to a reference in `base`',
      needs: 'every minion',
      prepare: () =>
        callApi(`PUT /pillars/${pids.reference}/outline?force=true`, { outline: location() }, IF_EXISTS),
      run: health,
    },
    {
      what: 'proposing, approving and applying a write to `base`',
      needs: 'every minion',
      prepare: () => setProtected(true),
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
