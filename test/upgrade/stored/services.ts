// The data that the services keep about themselves and their work.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { startService } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import { waitForInstallationId } from '../installation-id.ts';
import type { StoredFormat } from './format.ts';
import { isSince, LONG_WAIT, type Site } from './site.ts';

const waitForHealth = (site: Site, pattern: RegExp) =>
  waitFor(
    `health to report ${pattern}`,
    async () => {
      const { problems, warnings } = await site.send('GET /health');
      assert.match(JSON.stringify([problems, warnings]), pattern);
      return true;
    },
    LONG_WAIT,
  );

export const HOOK_HISTORY: StoredFormat = {
  name: 'hook runs and generations',
  since: '0.1',
  async write(release) {
    const hook = release.resolvePath('.colonnade/data/hooks.d/policy-generation-finished/10-note');
    await release.shell(
      `mkdir -p '${path.dirname(hook)}'; printf '#!/bin/sh\\n' > '${hook}'; chmod +x '${hook}'`,
    );
    await release.send('POST /generations', { all: true });
    const findRun = async () =>
      (await release.send('GET /hooks/runs')).items.find(
        (run: { ended_at: string | null }) =>
          run.ended_at !== null && JSON.stringify(run).includes('10-note'),
      );
    const run = await waitFor('the hook', findRun, LONG_WAIT);
    const findGeneration = async () =>
      (await release.send('GET /generations')).items.find(
        ({ status }: { status: string }) => status === 'finished',
      );
    const generation = await waitFor('a generation', findGeneration, LONG_WAIT);
    return async (site) => {
      assert.partialDeepStrictEqual((await site.send('GET /hooks/runs?limit=500')).items, [run]);
      assert.partialDeepStrictEqual((await site.send('GET /generations?limit=500')).items, [generation]);
    };
  },
};

export const AUDIT_LOG: StoredFormat = {
  name: 'the audit log',
  since: '0.1',
  async write(release) {
    const readLog = () => release.readText('.colonnade/data/audit/audit.log');
    const { pid } = await release.send('POST /pillars', { tgt_type: 'root', name: 'audited', value: 1 });
    await waitFor('the audit record', async () => (await readLog()).includes(pid), LONG_WAIT);
    const log = await readLog();
    return async (site) => {
      assert.ok((await readLog()).startsWith(log));
      await site.shell('colonnade audit verify');
      assert.match(
        await site.shell('colonnade audit find --resource pillars --verb create --json'),
        new RegExp(pid, 'u'),
      );
    };
  },
};

/** An installation without an ID gets one, and no part of it may look lost or foreign. */
export const INSTALLATION_ID: StoredFormat = {
  name: "the installation's ID",
  since: '0.1',
  async write(release) {
    const fetchId = (site: Site) => waitForInstallationId(() => site.send('GET /health'));
    const id = isSince(release.release, '0.7') && (await fetchId(release));
    return async (site) => {
      const upgradedId = await fetchId(site);
      if (id) assert.equal(upgradedId, id);
      assert.doesNotMatch(site.output, /lost-data\.md/u);
    };
  },
};

export const EXPECTED_SERVICES: StoredFormat = {
  name: 'an expected service',
  since: '0.5',
  async write(release) {
    await using kube = createServer((socket) => socket.destroy());
    await once(kube.listen(0, '127.0.0.1'), 'listening');
    const kubeconfig = {
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [
        { name: 'test', cluster: { server: `https://127.0.0.1:${(kube.address() as AddressInfo).port}` } },
      ],
      users: [{ name: 'test', user: { token: 'any' } }],
    };
    await writeFile(release.resolvePath('kubeconfig'), JSON.stringify(kubeconfig));
    await using _rotator = await startService({
      name: 'tls-rotator',
      main: path.join(release.root, 'lib/tls-rotator.cjs'),
      portVariable: 'OPS_PORT',
      logFile: release.resolvePath('tls-rotator.log'),
      env: {
        NATS_URL: await release.shell('printf "$COLONNADE_NATS_URL"'),
        NATS_NKEY_SEED_FILE: release.resolvePath('.colonnade/data/secrets/nats-tls-rotator.nk'),
        KUBECONFIG_FILE: release.resolvePath('kubeconfig'),
        ALLOWED_SOURCE_NAMESPACES: 'ingress',
        SPOOL_DIR: release.resolvePath('spool'),
        OPS_HOST: '127.0.0.1',
      },
    });
    const hasAnswered = async () =>
      JSON.stringify((await release.send('GET /health')).services).includes('tls-rotator');
    await waitFor('tls-rotator to answer', hasAnswered, LONG_WAIT);
    return async (site) => void (await waitForHealth(site, /tls-rotator does not answer/u));
  },
};

/** The upgrade must happen three days later. */
export const LAST_DATES: StoredFormat = {
  name: 'the last date that each service saw',
  since: '0.6',
  write: async () => async (site) =>
    void (await waitForHealth(site, /3 days later.*audit-sink, crypto-kms, hook-runner, pillar-api/u)),
};
