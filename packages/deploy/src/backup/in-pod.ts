// The program that runs inside the pods for backup, restore and provisioning.
import { appendFileSync, mkdirSync, statSync } from 'node:fs';
import { translatePodStep } from '@colonnade/contracts/handover';
import { poll } from '@colonnade/service-kit/retry';
import { provisionReplicaSet } from '../apply.ts';
import { listInstances, openInstallation } from '../installation.ts';
import { retryWithProgress } from '../retry.ts';
import { BACKUP_HEARTBEAT_FILE, POD_CONFIG_FILE } from '../runtimes/kubernetes/pods.ts';
import { runProvisioner } from '../runtimes/kubernetes/provisioner.ts';
import { requireEmptyDatabase, requireExternalMongodbUsers } from '../servers/external-mongodb.ts';
import { provisionStreams, writeBackupUpdate } from '../servers/nats.ts';
import { probeInstance } from '../servers/probe.ts';
import { getErrorMessage } from '../text.ts';
import { isEstateRestored, restoreEstate } from './estate.ts';
import { PAUSE_HEARTBEAT_TIMEOUT_S } from './manifest.ts';
import { runPreflight } from './preflight.ts';
import { saveServers } from './servers.ts';
import { restoreStreams } from './streams.ts';

const openSite = () =>
  openInstallation(POD_CONFIG_FILE, {
    version: '',
    signal: new AbortController().signal,
    print: () => {},
    createSecrets: false,
  });

/** Keeps a backup's pod running until the CLI stops sending heartbeats. */
async function waitWhileInUse(): Promise<void> {
  appendFileSync(BACKUP_HEARTBEAT_FILE, '');
  const readHeartbeat = (): number => statSync(BACKUP_HEARTBEAT_FILE).mtimeMs;
  let lastHeartbeat = readHeartbeat();
  while (
    await poll(
      { timeoutMs: PAUSE_HEARTBEAT_TIMEOUT_S * 1000, pause: 1000 },
      () => readHeartbeat() !== lastHeartbeat,
    )
  )
    lastHeartbeat = readHeartbeat();
}

async function save(dir: string): Promise<void> {
  const site = openSite();
  mkdirSync(dir, { mode: 0o700 });
  process.stdout.write((await saveServers(site, dir)).join('\n'));
}

async function requireEmpty(): Promise<void> {
  const site = openSite();
  await retryWithProgress(site, 'MongoDB', () => requireExternalMongodbUsers(site));
  await retryWithProgress(site, 'MongoDB', () => requireEmptyDatabase(site));
}

async function load(dir: string, verify?: string, isRepeated?: string): Promise<void> {
  const site = openSite();
  await provisionReplicaSet(site);
  const keepsEstate = isRepeated === 'true' && (await isEstateRestored(site, dir));
  if (!keepsEstate) await retryWithProgress(site, 'MongoDB', () => requireEmptyDatabase(site));
  for (const instance of listInstances(site, ['nats', 'exchange']))
    await retryWithProgress(site, instance.host, () => probeInstance(site, instance));
  if (!keepsEstate) await restoreEstate(site, dir);
  await restoreStreams(site, dir, verify === 'true');
  await retryWithProgress(site, 'the streams', () => provisionStreams(site, false));
}

const STEPS: Record<string, (...args: string[]) => Promise<unknown>> = {
  guard: waitWhileInUse,
  check: async () => process.stdout.write((await runPreflight(openSite())).join('\n')),
  'save-live': save,
  record: (update) => writeBackupUpdate(openSite(), JSON.parse(update)),
  'require-empty': requireEmpty,
  load,
  provision: runProvisioner,
};

async function main(argv: string[]): Promise<void> {
  const translated = translatePodStep(argv);
  if (translated === undefined) return;
  const [step = '', ...args] = translated;
  const run = STEPS[step];
  if (run === undefined)
    throw new Error(`unknown step "${step}": use the same version of the CLI as this image`);
  await run(...args);
}

main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(getErrorMessage(error));
  process.exitCode = 1;
});
