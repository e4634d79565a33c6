// Stops an upgrade after which a minion would get no pillar, or another value. The checks ask the release that is still running.
import { ColonnadeError } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { DOCTOR_KEY_FILE } from '../config/sign-in.ts';
import type { Installation } from '../installation.ts';
import { signInAsDoctor } from '../key-sign-ins.ts';
import { findApiUrl } from '../servers/http.ts';
import { getErrorMessage } from '../text.ts';
import { findLookupNameObstacles } from './lookup-names.ts';
import { UPGRADE_PAGE, type Upgrade } from './plan.ts';
import { findRankObstacles } from './rank-changes.ts';
import { findUnknownGrainObstacles } from './unknown-grains.ts';

/** Only reads. Returns a sentence for each thing that must be fixed first, including how to fix it. */
type UpgradeCheck = (signedInSite: Installation, api: string, from: string | undefined) => Promise<string[]>;

const UPGRADE_CHECKS: readonly UpgradeCheck[] = [
  findUnknownGrainObstacles,
  findRankObstacles,
  findLookupNameObstacles,
];

/** The services may be starting again, as they are after a failed backup. */
const WAIT_MS = 60_000;

/**
 * An interrupted upgrade passed these checks when it began, and its API may be down until it finishes.
 * @returns the effect to confirm if the running release can't be asked, because the upgrade may be what repairs it
 * @throws ColonnadeError `misconfigured`
 */
export async function checkUpgrade(
  site: Installation,
  upgrade: (Pick<Upgrade, 'isResumed' | 'to'> & Partial<Pick<Upgrade, 'from'>>) | undefined,
): Promise<string[]> {
  if (upgrade === undefined || upgrade.isResumed) return [];
  const { signal, timeoutMs = WAIT_MS } = site;
  const isTransient = (error: unknown) => error instanceof ColonnadeError && error.code === 'unavailable';
  let obstacles: string[];
  try {
    obstacles = await retry({ timeoutMs, pause: 1000, signal, isTransient }, (_, failures) => {
      if (failures === 1) site.print('waiting for the API of the running release');
      return findObstacles(site, upgrade.from);
    });
  } catch (error) {
    if (signal.aborted) throw error;
    site.print(
      `warning: the running release cannot say whether the upgrade would fail or change any pillars: ${getErrorMessage(error)}`,
    );
    return ['upgrade without checking that every minion keeps its pillar'];
  }
  if (obstacles.length === 0) return [];
  const list = obstacles.map((obstacle) => `\n- ${obstacle}`).join('');
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: with ${upgrade.to}, some minions would get no pillar, or a different value. Fix this first, and apply again (${UPGRADE_PAGE}):${list}`,
  );
}

/** @throws ColonnadeError `unavailable` */
export async function signInToRunningRelease(
  site: Installation,
): Promise<{ signedInSite: Installation; api: string }> {
  const api = await findApiUrl(site);
  // If this run is the one that retires the bootstrap token, there is no doctor-key yet, but the operator is signed in.
  return { signedInSite: site.secrets.has(DOCTOR_KEY_FILE) ? await signInAsDoctor(site, api) : site, api };
}

async function findObstacles(site: Installation, from: string | undefined): Promise<string[]> {
  const { signedInSite, api } = await signInToRunningRelease(site);
  const obstacles: string[] = [];
  for (const check of UPGRADE_CHECKS) obstacles.push(...(await check(signedInSite, api, from)));
  return obstacles;
}
