// Tells the operator how to put the backup of a trial into production.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { Installation } from '../installation.ts';
import { hasRootKey } from '../root-key/keys.ts';
import type { BackupManifest } from './manifest.ts';

export const TRIAL_PAGE = 'docs/operate/trial.md';

/**
 * An installation that has a root key must keep it, so the trial's key becomes the old key of a rotation. `cp -n` never
 * overwrites a key.
 */
export function adviseOnTrialRootKey({ trial }: BackupManifest, hasOwnKey = false): string {
  const file = shellQuote(trial?.root_key_file ?? '');
  return hasOwnKey
    ? `Keep this folder's root key, and add the trial's next to it: cp -n ${file} secrets/old-root-key. If the hosts have data, add --replace, which moves it aside`
    : `In the folder of colonnade.yaml, copy the trial's root key: mkdir -p -m 700 secrets && cp -n ${file} secrets/root-key`;
}

/** Returns the steps that remain after a restore, or none for an ordinary backup. */
export function adviseOnRestoredTrial(site: Installation, { trial }: BackupManifest): string[] {
  if (trial === undefined) return [];
  return [
    "Dropped the trial's admin token, because every start printed it.",
    hasRootKey(site, 'old-root-key') && 'Move secrets/old-root-key* to a safe place, and apply.',
    `This was the backup of a trial, so finish with the steps in ${TRIAL_PAGE}#afterward.`,
  ].filter((step) => step !== false);
}
