// Stops an upgrade after which a minion would get no pillar. The checks ask the release that is still running.
import { ColonnadeError } from '@colonnade/contracts';
import { DOCTOR_KEY_FILE } from '../config/sign-in.ts';
import type { Installation } from '../installation.ts';
import { signInAsDoctor } from '../key-sign-ins.ts';
import { findApiUrl } from '../servers/http.ts';
import { getErrorMessage } from '../text.ts';
import { UPGRADE_PAGE, type Upgrade } from './plan.ts';
import { findUnknownGrainObstacles } from './unknown-grains.ts';

/** Only reads. Returns a sentence for each thing that must be fixed first, including how to fix it. */
type UpgradeCheck = (signedInSite: Installation, api: string) => Promise<string[]>;

const UPGRADE_CHECKS: readonly UpgradeCheck[] = [findUnknownGrainObstacles];

/**
 * An interrupted upgrade passed these checks when it began, and its API may be down until it finishes.
 * @throws ColonnadeError `misconfigured`, or `unavailable` if the running release doesn't answer
 */
export async function assertReadyForUpgrade(
  site: Installation,
  upgrade: Pick<Upgrade, 'isResumed' | 'to'> | undefined,
): Promise<void> {
  if (upgrade === undefined || upgrade.isResumed) return;
  const obstacles = await findObstacles(site).catch((cause: unknown) => {
    throw new ColonnadeError(
      'unavailable',
      `nothing was changed, because the running release could not say whether the upgrade would fail any pillars: ${getErrorMessage(cause)}. Fix that, and apply again. To repair the hosts first, apply with the CLI of that release`,
      { cause },
    );
  });
  if (obstacles.length === 0) return;
  const list = obstacles.map((obstacle) => `\n- ${obstacle}`).join('');
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: with ${upgrade.to}, some minions would get no pillar. Fix this first, and apply again (${UPGRADE_PAGE}):${list}`,
  );
}

async function findObstacles(site: Installation): Promise<string[]> {
  const api = await findApiUrl(site);
  // If this run is the one that retires the bootstrap token, there is no doctor-key yet, but the operator is signed in.
  const signedInSite = site.secrets.has(DOCTOR_KEY_FILE) ? await signInAsDoctor(site, api) : site;
  const obstacles: string[] = [];
  for (const check of UPGRADE_CHECKS) obstacles.push(...(await check(signedInSite, api)));
  return obstacles;
}
