// The steps under "What you must do" in the changelog that apply to an installation on hosts.
import { formatShortList } from '@colonnade/contracts';
import { listMasterIds } from './config/redis.ts';
import { type Installation, listHostsRunningPart } from './installation.ts';
import { PARTS, SERVER_PROGRAMS } from './parts.ts';
import type { DeploymentPlan } from './plan.ts';
import { listDefaultImageParts } from './server-versions.ts';
import type { GatedMasters } from './upgrade/gated-masters.ts';
import type { Upgrade } from './upgrade/plan.ts';

export type UpgradeStep = { when: 'Before' | 'During' | 'After'; text: string };

const MAX_NAMES = 10;
const ADVICE_ON_GIT =
  'If you keep the estate in git, run "colonnade plan" before you or CI run "colonnade apply" again. It now deletes a lookup secret that an applied commit contained but the files lack. To keep one, run "colonnade pull" and commit.';

/** Returns nothing unless the plan is an upgrade. */
export function listUpgradeSteps(
  site: Installation,
  { upgrade, gatedMasters = [] }: Pick<DeploymentPlan, 'upgrade' | 'gatedMasters'>,
): UpgradeStep[] {
  if (upgrade === undefined) return [];
  const before = upgrade.stopsServices ? [adviseOnSkippedReleases(upgrade), adviseOnImages(site)] : [];
  return [
    ...toSteps('Before', [...before, adviseOnVetoes(gatedMasters)]),
    ...toSteps('During', [describeBackup(upgrade), describeInterruption(upgrade)]),
    ...toSteps('After', [ADVICE_ON_GIT, adviseOnMasters(site), adviseOnBackup(upgrade)]),
  ];
}

const toSteps = (when: UpgradeStep['when'], texts: readonly (string | undefined)[]): UpgradeStep[] =>
  texts.flatMap((text) => (text === undefined ? [] : { when, text }));

function adviseOnSkippedReleases({ from }: Upgrade): string {
  const advice = '"What you must do" in CHANGELOG.md for each release that you skip.';
  return from === undefined ? `Read ${advice}` : `The hosts have ${from}, so read ${advice}`;
}

function adviseOnImages(site: Installation): string | undefined {
  if (site.config.image === undefined) return undefined;
  const parts = PARTS.filter((part) => listHostsRunningPart(site, part).length > 0);
  const images = new Set(listDefaultImageParts(site, parts).map((part) => SERVER_PROGRAMS[part].image));
  if (images.size === 0) return undefined;
  return `If you mirror images, make sure that the mirror has ${[...images].join(', ')}.`;
}

function adviseOnVetoes(masters: GatedMasters): string | undefined {
  if (masters !== 'unknown' && masters.length === 0) return undefined;
  const names = masters === 'unknown' ? 'every master' : masters.join(', ');
  return `A policy-generation-node-ready hook is installed, so the minions of ${names} will get only the pillars that it accepts. Fix those in "colonnade minion list --state rejected" first, or they will get no pillar. A hook that isn't executable will reject every change, so add .disabled to its name. To opt out, run "colonnade master set MASTER --serve live" after the upgrade.`;
}

const describeBackup = ({ isResumed, backup }: Upgrade): string =>
  isResumed
    ? `"apply" takes no second backup, because the interrupted run took ${backup.dir}.`
    : '"apply" first takes a backup, which is the only way back, and changes nothing if that fails.';

const describeInterruption = ({ stopsServices }: Upgrade): string =>
  stopsServices
    ? 'All services stop, so Salt gets no pillars from Colonnade until they start again.'
    : 'Salt keeps getting pillars, but the API pauses while pillar-api restarts and migrates the store.';

function adviseOnMasters({ secrets }: Installation): string | undefined {
  const masters = listMasterIds(secrets);
  if (masters.length === 0) return undefined;
  return `Update the Salt module on ${formatShortList(masters, MAX_NAMES)}. Run "colonnade master module DIR", copy that folder to each master, and run "sh DIR/join" there.`;
}

const adviseOnBackup = ({ backup }: Upgrade): string =>
  `Move ${backup.dir} away from "secrets", or delete it once you no longer need it, so that one stolen disk doesn't hold both a backup and its key.`;
