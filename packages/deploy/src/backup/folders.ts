// Maps the services' state folders to the files of a backup, and back.
import { hostsOf, type Installation, type Instance, reachable, stateDir } from '../installation.ts';
import type { Manifest } from './manifest.ts';

export const HOOKS_ARCHIVE = 'hook-runner.tar.gz';
/** Matches the metrics of the hook-runner that leads. */
export const LEADS = /^colonnade_hook_runner_leads\S* 1$/mu;
const FIRST_LOG = 'audit-sink.tar.gz';
const COPY_LOG = 'audit-sink-copy.tar.gz';

/** A state folder, its file in a backup, and the scripts that pack and unpack it. */
export type Folder = Instance & { file: string; pack: string; unpack: string };

function folderOf(site: Installation, instance: Instance, file: string, below = ''): Folder {
  const dir = stateDir(site, instance.part) + below;
  return {
    ...instance,
    file,
    pack: `tar -czf - -C ${dir} .`,
    unpack: `mkdir -p ${dir}; tar -xzpf - --no-same-owner -C ${dir}`,
  };
}

/**
 * Selects the audit logs and one hook-runner's folder from the reachable hosts. The runners' shared state is in the
 * stream, but only the leader has the generations and whatever its hooks have written.
 */
export function foldersToSave(site: Installation, leader?: string): Folder[] {
  const logs = hostsOf(site, 'audit-sink').map((host, index) =>
    folderOf(site, { part: 'audit-sink', host }, index === 0 ? FIRST_LOG : COPY_LOG),
  );
  const host = leader ?? reachable(site, hostsOf(site, 'hook-runner'))[0];
  const runner = host === undefined ? [] : [folderOf(site, { part: 'hook-runner', host }, HOOKS_ARCHIVE)];
  return [...reachable(site, logs), ...runner];
}

/**
 * Decides where each file of a backup is restored. A service whose folder is not in the backup starts empty, as on a
 * replaced host. Only the first hook-runner gets a folder, because two runners with the same one could both hold the
 * lease.
 */
export function foldersToRestore(site: Installation, { files }: Pick<Manifest, 'files'>): Folder[] {
  const [first = '', second] = hostsOf(site, 'audit-sink');
  const log = (host: string, file: string, below?: string) =>
    folderOf(site, { part: 'audit-sink', host }, file, below);
  const [host = ''] = hostsOf(site, 'hook-runner');
  return [
    log(first, FIRST_LOG),
    ...(second === undefined ? [] : [log(second, COPY_LOG in files ? COPY_LOG : FIRST_LOG)]),
    // The second log cannot replace a missing first log, because it does not match the anchors. Keep its records in
    // `earlier` instead.
    ...(second === undefined && !(FIRST_LOG in files) ? [log(first, COPY_LOG, '/earlier')] : []),
    folderOf(site, { part: 'hook-runner', host }, HOOKS_ARCHIVE),
  ].filter(({ file }) => file in files);
}

/** Returns warnings about what a backup lacks because a host was unreachable. */
export function describeGaps(site: Installation, folders: readonly Folder[]): string[] {
  const lacks = (file: string) => !folders.some((folder) => folder.file === file);
  const earlier = site.isCluster ? '' : ` in ${stateDir(site, 'audit-sink')}/earlier`;
  const [, copyHost = ''] = hostsOf(site, 'audit-sink');
  return [
    ...(site.missing.has(copyHost)
      ? [
          'warning: the backup lacks the copy of the audit log. If the first log was ever moved or its host replaced, keep an earlier backup for the records before that',
        ]
      : []),
    ...(lacks(FIRST_LOG)
      ? [
          `warning: the backup lacks the first audit log, because its host was unreachable. The records are in the copy${earlier}`,
        ]
      : []),
    ...(lacks(HOOKS_ARCHIVE)
      ? [
          "warning: the backup lacks hook-runner's folder, with its hooks and generations. Keep your own hooks.d; the history of hooks is in the backup",
        ]
      : []),
  ];
}
