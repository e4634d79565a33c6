import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { HealthReport } from '@colonnade/contracts';
import { startService } from '@colonnade/embedded';
import type { RealBus } from './real-bus.ts';
import { tempDir } from './temp.ts';
import { waitFor } from './wait-for.ts';

/** Helpers for reading a pillar-api's health as an admin and Prometheus see it. */
export function createHealthClient(url: string, token: string) {
  const get = (route: string) => fetch(url + route, { headers: { authorization: `Bearer ${token}` } });
  const fetchReport = async (): Promise<HealthReport> => {
    const response = await get('/health');
    assert.equal(response.status, 200, await response.clone().text());
    return (await response.json()) as HealthReport;
  };
  const fetchProblemText = async (): Promise<string> => {
    const { problems } = await fetchReport();
    return problems.map(({ title, detail }) => `${title}. ${detail}`).join('\n');
  };
  const fetchWarningText = async (): Promise<string> => ((await fetchReport()).warnings ?? []).join('\n');
  /** Waits for a line in the health report, and for the metric that triggers its alert. */
  const waitForFinding = (check: string, line: RegExp, section: 'problems' | 'warnings' = 'problems') =>
    waitFor(
      String(line),
      async () => {
        assert.match(await (section === 'problems' ? fetchProblemText() : fetchWarningText()), line);
        const metric = new RegExp(`^colonnade_health_problem\\{check="${check}"`, 'mu');
        assert.match(await (await get('/metrics')).text(), metric);
        return true;
      },
      { limitMs: 120_000, everyMs: 500 },
    );
  return { fetchReport, fetchProblemText, fetchWarningText, waitForFinding };
}

/** Starts a lone pillar-api on the bus. Its store is an empty SQLite file, unless `env` sets `STORE_URL`. */
export async function startHealthApi(bus: RealBus, env: Readonly<Record<string, string>> = {}) {
  await using startup = new AsyncDisposableStack();
  const { path: dir } = startup.use(await tempDir('health-api'));
  const token = `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`;
  await writeFile(path.join(dir, 'token'), token, { mode: 0o600 });
  const api = startup.use(
    await startService({
      name: 'pillar-api',
      portVariable: 'HTTP_PORT',
      logFile: path.join(dir, 'pillar-api.log'),
      env: {
        STORE_PATH: path.join(dir, 'estate.sqlite'),
        BOOTSTRAP_TOKEN_FILE: path.join(dir, 'token'),
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('pillar-api'),
        HTTP_PORT: '0',
        ...env,
      },
    }),
  );
  const resources = startup.move();
  return {
    ...createHealthClient(api.url, token),
    api,
    token,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
