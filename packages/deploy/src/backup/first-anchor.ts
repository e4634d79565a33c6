// A backup from a cluster's second host lacks the first audit log, so a restore starts a new one. Until that log has an
// anchor of its own, it looks forged, and a drill would call the next backup damaged.
import { AUDIT_ANCHOR_STREAM } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { tryUntilTimeout } from '../retry.ts';
import { listAllStreams } from '../servers/nats.ts';
import { PRIMARY_LOG_ARCHIVE } from './folders.ts';
import type { BackupManifest } from './manifest.ts';

/** By default, audit-sink stores an anchor every ten seconds. */
const TIMEOUT_MS = 30_000;

/** Runs `start`, which starts the services, and then waits for a new log's first anchor. */
export async function startAndAwaitAnchor(
  site: Installation,
  { files }: Pick<BackupManifest, 'files'>,
  start: () => Promise<unknown>,
): Promise<void> {
  const restoredSeq = PRIMARY_LOG_ARCHIVE in files ? 0 : await readLastAnchorSeq(site);
  await start();
  if (restoredSeq === 0) return;
  site.print('waiting for the first anchor of the new audit log');
  await tryUntilTimeout(site, TIMEOUT_MS, async () => {
    if ((await readLastAnchorSeq(site)) === restoredSeq) throw new Error('there is no new anchor yet');
  });
}

async function readLastAnchorSeq(site: Installation): Promise<number> {
  const streams = await listAllStreams(site);
  return streams.find(({ config }) => config.name === AUDIT_ANCHOR_STREAM)?.state.last_seq ?? 0;
}
