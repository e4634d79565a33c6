import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { EXCHANGE_GOGC, renderExchangeAccounts } from '@colonnade/bus';
import { writeSecret } from './secrets.ts';
import type { HeldPort } from './servers/hold-port.ts';
import { startNats } from './servers/index.ts';
import type { ReportProgress } from './servers/tools.ts';
import { releasePort } from './stable-ports.ts';

type ExchangeOptions = {
  dir: string;
  report: ReportProgress;
  syncAlways?: boolean;
  hasMonitor?: boolean;
};

/**
 * Starts the nats-server for outside services. The result's `apiEnv` holds the settings for pillar-api.
 * @throws ColonnadeError `unavailable` if the server fails to start
 */
export async function startExchangeNatsServer(
  { dir, report, syncAlways = true, hasMonitor }: ExchangeOptions,
  binary: string,
  heldPort: HeldPort,
) {
  const keyFile = path.join(dir, 'secrets', 'exchange-key');
  if (!existsSync(keyFile)) await writeSecret(keyFile, randomBytes(32).toString('base64url'));
  const accounts = renderExchangeAccounts((await readFile(keyFile, 'utf8')).trimEnd());
  const configText = syncAlways ? `jetstream { sync_interval: always }\n${accounts}` : accounts;
  const server = await startNats({
    binary,
    dir: path.join(dir, 'exchange'),
    configText,
    env: { GOGC: EXCHANGE_GOGC, ...process.env },
    port: await releasePort(heldPort),
    report,
    hasMonitor,
  });
  report(`exchange on ${server.url}`);
  return Object.assign(server, { apiEnv: { EXCHANGE_URL: server.url, EXCHANGE_KEY_FILE: keyFile } });
}
