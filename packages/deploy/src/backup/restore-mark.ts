// A restore marks its target until it has finished, so that half of a backup is never taken for an installation.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { computeDigest } from '../text.ts';
import type { BackupManifest } from './manifest.ts';

/** In Kubernetes, the mark is this key of the Secret `operator`. */
export const RESTORE_MARK_KEY = 'restore';

/**
 * While `loading`, no service has run, so another restore can start over. Once `starting`, the data is complete and the
 * services may have accepted writes, so it has to stay.
 */
export type RestoreMark = { phase: 'loading' | 'starting'; id: string };

export const RESUME_NOTICE =
  'an interrupted restore has already copied this backup, so this run keeps the data and starts the services';

/** Identifies a backup together with the place that it is restored to. */
export const computeRestoreId = ({ hosts, config }: Installation, { files }: BackupManifest): string =>
  computeDigest([files, hosts, config.size, config.mongodb]);

export function parseRestoreMark(text = ''): RestoreMark | undefined {
  const [phase, id = ''] = text.split(' ');
  return phase === 'loading' || phase === 'starting' ? { phase, id } : undefined;
}

/** @throws ColonnadeError `misconfigured` if a restore has copied only part of its backup */
export function assertNoPartialRestore(mark: RestoreMark | undefined, place: string): void {
  if (mark?.phase !== 'loading') return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: a restore to ${place} has not finished, so data or keys may be missing. Unless it is still running, run "colonnade backup restore" again. See docs/operate/backup.md#if-a-restore-is-interrupted`,
  );
}
