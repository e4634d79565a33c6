import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { createEstateWriter } from '@colonnade/test-support/stack';
import type { BenchOptions, BenchRow } from '../figure.ts';
import { fillBenchEstate, NO_RATE_LIMIT, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { prepareDecryption } from '../support/decryption.ts';
import { startExtraInstances } from '../support/extra-instances.ts';
import { measureScaling } from './measure-scaling.ts';

const SECRETS_PER_BATCH = 20;

export async function measureMergeScaling(options: BenchOptions): Promise<BenchRow[]> {
  await using bench = await startBenchStack('sqlite', 4);
  const bridge = bench.connect(await bench.addMaster('m1'), true);
  await fillBenchEstate(bench.api, 'm1');
  return await measureScaling(options, {
    what: 'merges',
    instances: bench.stack.mergers,
    callersPerInstance: 64,
    counter: 'colonnade_merger_requests_total',
    request: () => requestPillar(bridge),
  });
}

export async function measureKmsScaling(options: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const bench = resources.use(await startBenchStack('sqlite'));
  const { bus, open } = await prepareDecryption(bench, SECRETS_PER_BATCH);
  resources.use(bus);
  return await measureScaling(options, {
    what: `crypto-kms, batches of ${SECRETS_PER_BATCH} secrets`,
    instances: [bench.stack.kms, ...(await startExtraInstances(resources, bench.stack.kms, 3))],
    callersPerInstance: 32,
    counter: 'colonnade_kms_requests_total',
    request: open,
  });
}

export function measureReadScaling(options: BenchOptions): Promise<BenchRow[]> {
  return measureApi(options, { what: 'API reads' }, (api) => api.call('GET', '/collections/role'));
}

export function measureWriteScaling(options: BenchOptions): Promise<BenchRow[]> {
  let writeCount = 0;
  return measureApi(options, { what: 'API writes', isSerial: true }, (api) =>
    createEstateWriter(api).pillar(
      { tgt_type: 'collection', collection_id: 'spare' },
      `p${writeCount++}`,
      'a value',
    ),
  );
}

async function measureApi(
  options: BenchOptions,
  kind: { what: string; isSerial?: boolean },
  call: (api: ApiClient) => Promise<unknown>,
): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const { stack, api, addMaster } = resources.use(await startBenchStack('sqlite', 1, NO_RATE_LIMIT));
  await addMaster('m1');
  await fillBenchEstate(api, 'm1');
  await createEstateWriter(api).collection('spare');
  const instances = [stack.api, ...(await startExtraInstances(resources, stack.api, 3))];
  const clients = instances.map(({ url }) => createApiClient(url, stack.secrets.adminToken));
  return await measureScaling(options, {
    ...kind,
    instances,
    callersPerInstance: 8,
    counter: 'colonnade_api_http_requests_total',
    token: stack.secrets.adminToken,
    request: (caller, count) => call(clients[caller % count] as ApiClient),
  });
}
