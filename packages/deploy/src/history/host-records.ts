// Reads and writes what the hosts remember about deployments and restores.
import { randomUUID } from 'node:crypto';
import { parseRestoreMark, type RestoreMark } from '../backup/restore-mark.ts';
import { GROWTH_MARK_FILE } from '../grow/mark.ts';
import { STARTED_DIGESTS_DIR } from '../hosts/install.ts';
import { CODE_ROOT } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation } from '../installation.ts';
import { CONFIG_ROOT, SERVICES, STATE_ROOT } from '../parts.ts';
import { parseUpgradeMark, UPGRADE_MARK_FILE, type UpgradeMark } from '../upgrade/mark.ts';
import { recordLatestRevision } from './folder-record.ts';
import { appendRevision, parseRevisions, type Revision } from './revisions.ts';

export const HISTORY_FILE = `${CONFIG_ROOT}/history.json`;
export const RESTORE_MARK_FILE = `${STARTED_DIGESTS_DIR}/.restore`;
/** Tells this process's marks from those of a second restore, which takes the first for interrupted. */
const RUN_ID = randomUUID();

export type HostRecord = {
  host: string;
  /** Whether the host has any file of the estate, the keys or the streams. */
  hasData: boolean;
  /** Whether a service has been started. A restore resets this before it marks the host. */
  hasServices: boolean;
  /** The releases that its systemd units run. */
  versions: readonly string[];
  revisions: readonly Revision[];
  restore: RestoreMark | undefined;
  upgrade?: UpgradeMark | undefined;
};

const READ_SCRIPT = [
  `cd ${STATE_ROOT} && find -L pillar-api mongodb crypto-kms nats -type f | head -n 1`,
  `sed -n 's|^WorkingDirectory=${CODE_ROOT}/\\([0-9.]*\\)-.*|\\1|p' /etc/systemd/system/colonnade-*.service`,
  `cat ${HISTORY_FILE}`,
  `cat ${RESTORE_MARK_FILE}`,
  `ls ${STARTED_DIGESTS_DIR}`,
  `cat ${UPGRADE_MARK_FILE}`,
]
  .map((command) => `printf :; (${command}) 2>/dev/null | tr '\\n' ' '; echo`)
  .join('\n');

/** @throws ColonnadeError `unavailable` */
export async function readHostRecords(site: Installation): Promise<HostRecord[]> {
  const records = await Promise.all(
    filterReachable(site, site.hosts).map((host) => readHostRecord(site, host)),
  );
  if (!records.some(({ restore, hasServices }) => restore?.phase === 'loading' && hasServices))
    return records;
  // Services have started in spite of the mark. That data is in use, and matches no backup.
  return records.map((record) => ({ ...record, restore: { phase: 'starting', id: '' } }));
}

/** Lists the hosts whose data is only part of a backup, and has never been used. */
export function listPartlyRestoredHosts(records: readonly HostRecord[]): string[] {
  if (!records.some(({ restore }) => restore?.phase === 'loading')) return [];
  return records.filter(({ restore, hasServices }) => restore && !hasServices).map(({ host }) => host);
}

async function readHostRecord(site: Installation, host: string): Promise<HostRecord> {
  const lines = (await runOnHost(site, host, READ_SCRIPT)).split('\n');
  const [dataFile, versions = '', history = '', restore, started = '', upgrade = ''] = lines.map((line) =>
    line.slice(1).trim(),
  );
  return {
    host,
    hasData: Boolean(dataFile),
    hasServices: SERVICES.some((service) => started.includes(service)),
    versions: versions.match(/\S+/gu) ?? [],
    revisions: parseRevisions(history),
    restore: parseRestoreMark(restore),
    upgrade: parseUpgradeMark(upgrade),
  };
}

/** A host that was down or replaced has missed some revisions. */
export function getNewestHistory(records: readonly HostRecord[]): readonly Revision[] {
  const getSerial = ({ revisions }: HostRecord) => revisions.at(-1)?.serial ?? 0;
  return records.toSorted((a, b) => getSerial(b) - getSerial(a))[0]?.revisions ?? [];
}

/** An image's tag needn't be a version, so containers rely on the history. So do hosts that were uninstalled. */
export const listInstalledVersions = (site: Installation, records: readonly HostRecord[]): string[] =>
  site.config.image || !records.some(({ hasServices }) => hasServices)
    ? getNewestHistory(records)
        .slice(-1)
        .map(({ version }) => version)
    : records.flatMap((record) => record.versions);

/** Writes to the folder first, so that it recognizes its own revision after an interruption. */
export async function recordRevision(site: Installation, records: readonly HostRecord[]): Promise<void> {
  const revisions = appendRevision(site, getNewestHistory(records));
  recordLatestRevision(site, revisions);
  const script = `umask 077; cat >${HISTORY_FILE}.new; mv ${HISTORY_FILE}.new ${HISTORY_FILE}`;
  const outdated = records.filter((record) => record.revisions.at(-1)?.id !== revisions.at(-1)?.id);
  await Promise.all(outdated.map(({ host }) => runOnHost(site, host, script, JSON.stringify(revisions))));
}

export const buildMarkRestoreScript = ({ phase, id }: RestoreMark): string =>
  `mkdir -p ${STARTED_DIGESTS_DIR}; echo ${phase} ${id} ${RUN_ID} >${RESTORE_MARK_FILE}.new; sync ${RESTORE_MARK_FILE}.new
mv ${RESTORE_MARK_FILE}.new ${RESTORE_MARK_FILE}`;

/** @throws ColonnadeError `unavailable` if another restore has started over in the meantime */
export async function markRestoreLoaded(site: Installation, id: string): Promise<void> {
  const script = [
    `sync -f ${STATE_ROOT}`,
    `grep -q ${RUN_ID} ${RESTORE_MARK_FILE} || { echo another restore has taken over this host >&2; exit 1; }`,
    buildMarkRestoreScript({ phase: 'starting', id }),
  ].join('\n');
  await Promise.all(site.hosts.map((host) => runOnHost(site, host, script)));
}

export async function clearRestoreMarks(site: Installation): Promise<void> {
  // The order matters, because a growth's mark by itself says that the copy has yet to be loaded.
  const script = `rm -f ${GROWTH_MARK_FILE} ${RESTORE_MARK_FILE}`;
  await Promise.all(filterReachable(site, site.hosts).map((host) => runOnHost(site, host, script)));
}
