// The previous release runs beside this one during an upgrade. Everything that exists only for that is in this file,
// which each release replaces. See docs/operate/upgrade.md.
import { compareVersions } from './text/versions.ts';

export { compareVersions };

export const PREVIOUS_RELEASE = '0.7.0';

/** Whether a process of this version may keep running while the others are upgraded. */
export const canRunBeside = (version: string): boolean => compareVersions(version, PREVIOUS_RELEASE) >= 0;

/**
 * The services that must all have the new version before the store migrates, in the order of their restarts. pillar-api
 * is last, because a new one serves nothing until then. tls-rotator is upgraded with its own cluster, at any time.
 */
export const UPGRADE_ORDER = [
  'audit-sink',
  'crypto-kms',
  'pillar-merger',
  'hook-runner',
  'pillar-api',
] as const;

/** Without this metadata on the other services, the previous pillar-api refuses many writes. */
export const HANDOVER_SERVICE_METADATA: Readonly<Record<string, string>> = Object.fromEntries(
  ['review', 'markers', 'outcomes', 'reports', 'matching', 'stops', 'lookups', 'signatures', 'teams'].map(
    (name) => [name, '1'],
  ),
);
