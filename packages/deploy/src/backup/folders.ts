// Maps the services' state folders to the files of a backup, and back.
import { getStateDir, type Installation, listHostsRunningPart } from '../installation.ts';
import type { BackupManifest } from './manifest.ts';

export const HOOKS_ARCHIVE = 'hook-runner.tar.gz';
/** Matches the metrics of the hook-runner that leads. */
export const HOOK_LEADER_METRIC_PATTERN = /^colonnade_hook_runner_leads\S* 1$/mu;
export const PRIMARY_LOG_ARCHIVE = 'audit-sink.tar.gz';
const COPY_LOG_ARCHIVE = 'audit-sink-copy.tar.gz';

/** A state folder, its file in a backup, and the script that unpacks it. */
export type StateFolder = { part: 'audit-sink' | 'hook-runner'; host: string; file: string; unpack: string };

function buildStateFolder(
  site: Installation,
  instance: Pick<StateFolder, 'part' | 'host'>,
  file: string,
  subpath = '',
): StateFolder {
  const dir = getStateDir(site, instance.part) + subpath;
  return {
    ...instance,
    file,
    unpack: `mkdir -p ${dir}; tar -xzpf - --no-same-owner -C ${dir}`,
  };
}

/**
 * Selects the audit logs and one hook-runner's folder from the reachable hosts. The runners' shared state is in the
 * stream, but only the leader has the generations and whatever its hooks have written. A job can read only the
 * folders on its own host.
 */
export function listFoldersToSave(site: Installation, leader?: string): StateFolder[] {
  const logs = listHostsRunningPart(site, 'audit-sink').map((host, index) =>
    buildStateFolder(
      site,
      { part: 'audit-sink', host },
      index === 0 ? PRIMARY_LOG_ARCHIVE : COPY_LOG_ARCHIVE,
    ),
  );
  const isReadable = (host: string) => !site.missing.has(host) && host === (site.jobHost ?? host);
  const host = leader ?? listHostsRunningPart(site, 'hook-runner').find(isReadable);
  const runner =
    host === undefined ? [] : [buildStateFolder(site, { part: 'hook-runner', host }, HOOKS_ARCHIVE)];
  return [...logs.filter((log) => isReadable(log.host)), ...runner];
}

/**
 * Decides where each file of a backup is restored. A service whose folder is not in the backup starts empty, as on a
 * replaced host. Only the first hook-runner gets a folder, because two runners with the same one could both hold the
 * lease.
 */
export function listFoldersToRestore(
  site: Installation,
  { files }: Pick<BackupManifest, 'files'>,
): StateFolder[] {
  const [primaryHost = '', copyHost] = listHostsRunningPart(site, 'audit-sink');
  const buildLogFolder = (host: string, file: string, subpath?: string) =>
    buildStateFolder(site, { part: 'audit-sink', host }, file, subpath);
  const [host = ''] = listHostsRunningPart(site, 'hook-runner');
  const folders = [buildLogFolder(primaryHost, PRIMARY_LOG_ARCHIVE)];
  if (copyHost !== undefined) {
    const archive = COPY_LOG_ARCHIVE in files ? COPY_LOG_ARCHIVE : PRIMARY_LOG_ARCHIVE;
    folders.push(buildLogFolder(copyHost, archive));
  } else if (!(PRIMARY_LOG_ARCHIVE in files)) {
    // The second log cannot replace a missing first log, because it does not match the anchors. Keep its records in
    // `earlier` instead.
    folders.push(buildLogFolder(primaryHost, COPY_LOG_ARCHIVE, '/earlier'));
  }
  folders.push(buildStateFolder(site, { part: 'hook-runner', host }, HOOKS_ARCHIVE));
  return folders.filter(({ file }) => file in files);
}

/** Returns warnings about what a backup lacks because a host was unreachable, or because another host took it. */
export function describeMissingFolders(site: Installation, folders: readonly StateFolder[]): string[] {
  const isMissing = (file: string) => !folders.some((folder) => folder.file === file);
  const locationHint = site.isCluster ? '' : ` in ${getStateDir(site, 'audit-sink')}/earlier`;
  const [, copyHost = ''] = listHostsRunningPart(site, 'audit-sink');
  return [
    ...(site.missing.has(copyHost)
      ? [
          'warning: the backup lacks the copy of the audit log. If the first log was ever moved or its host replaced, keep an earlier backup for the records before that',
        ]
      : []),
    ...(isMissing(PRIMARY_LOG_ARCHIVE)
      ? [
          `warning: the backup lacks the first audit log, because it was taken without that host. The records are in the copy${locationHint}`,
        ]
      : []),
    ...(isMissing(HOOKS_ARCHIVE)
      ? [
          "warning: the backup lacks hook-runner's folder, with its hooks and generations. Keep your own hooks.d; the history of hooks is in the backup",
        ]
      : []),
  ];
}
