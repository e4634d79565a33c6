// Finds out which bridge key each master uses, for `doctor` and before `apply` drops a key.
import {
  type BridgeKeyUse,
  derivePublicBridgeKey,
  describeOutdatedKey,
  type HealthReport,
  isBridgeKey,
} from '@colonnade/contracts';
import { bridgeKeyId } from '@colonnade/contracts/bridge-seal';
import { BRIDGE_KEY_FILE, hasBridgeKeySetting, OLD_BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { listMasterIds } from './config/redis.ts';
import type { DoctorFinding } from './doctor-finding.ts';
import type { InstalledInstance } from './hosts/installed.ts';
import type { Installation } from './installation.ts';
import { signInAsDoctor } from './key-sign-ins.ts';
import { findMasterOptionsFile } from './migrations.ts';
import { callApi, findApiUrl } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

const CHECK_NAME = 'bridge keys';
const KEY_FILES = [BRIDGE_KEY_FILE, OLD_BRIDGE_KEY_FILE];

/** @throws Error if the API is unreachable */
async function fetchKeyUses(site: Installation, api: string): Promise<BridgeKeyUse[]> {
  const { bridge_keys: uses = [] } = await callApi<HealthReport>(site, `${api}/health`);
  return uses;
}

/**
 * Warns about each master that uses an old key or may still have it, and fails for each master on an unknown one.
 * @param signedInSite the installation with a token for the API
 */
export async function checkOutdatedBridgeKeys(
  api: string,
  signedInSite: Promise<Installation>,
): Promise<DoctorFinding[]> {
  try {
    const site = await signedInSite;
    const uses = await fetchKeyUses(site, api);
    const outdated = uses.filter(({ state }) => state !== 'current');
    const unseenFindings = checkUnseenMasters(site, uses);
    if (outdated.length + unseenFindings.length === 0)
      return [{ check: CHECK_NAME, ok: true, detail: 'no master is known to use an old or unknown key' }];
    const outdatedFindings = outdated.map((use) => {
      const { title, detail } = describeOutdatedKey(use);
      const isServed = use.state === 'old';
      return { check: CHECK_NAME, ok: isServed, warning: isServed, detail: `${title}. ${detail}` };
    });
    return [...outdatedFindings, ...unseenFindings];
  } catch (error) {
    // The API's own checks report the failure.
    return [
      { check: CHECK_NAME, ok: true, warning: true, detail: `cannot be checked: ${getErrorMessage(error)}` },
    ];
  }
}

/** Mergers forget what they saw when they restart, so during a rotation an idle master may have either key. */
function checkUnseenMasters(site: Installation, uses: readonly BridgeKeyUse[]): DoctorFinding[] {
  if (!site.secrets.has(OLD_BRIDGE_KEY_FILE)) return [];
  return listSealedMasters(site)
    .filter((id) => !uses.some(({ master }) => master === id))
    .map((id) => ({
      check: CHECK_NAME,
      ok: true,
      warning: true,
      detail: `${id} has not used the new key yet. Before you remove the old key, update this master and run "salt-run pillar.show_pillar MINION" on it (docs/salt/sealed-bridge.md#rotate-the-key).`,
    }));
}

/**
 * Lists the masters that may depend on a key that this `apply` takes away from the mergers. Mergers forget what they
 * saw when they restart, so this includes every sealed master that hasn't been seen using a remaining key.
 * @param renewed the files in `secrets` to regenerate
 */
export async function listMastersLosingKey(
  site: Installation,
  installed: readonly Pick<InstalledInstance, 'part' | 'files'>[],
  renewed: readonly string[],
): Promise<string[]> {
  const { secrets } = site;
  const keptKeyIds = toKeyIds(
    KEY_FILES.filter((name) => !renewed.includes(name)).map((name) => secrets.find(name)),
  );
  const mergers = installed.filter(({ part }) => part === 'pillar-merger');
  const droppedKeyIds = toKeyIds(
    mergers.flatMap(({ files }) => KEY_FILES.map((name) => files[name])),
  ).difference(keptKeyIds);
  if (droppedKeyIds.size === 0) return [];
  const uses = await findApiUrl(site)
    .then(async (api) => fetchKeyUses(await signInAsDoctor(site, api), api))
    .catch((error): BridgeKeyUse[] => {
      site.print(`warning: cannot tell which bridge key each master uses: ${getErrorMessage(error)}`);
      return [];
    });
  const findMastersUsing = (ids: ReadonlySet<string>) =>
    new Set(uses.filter(({ key_id }) => ids.has(key_id)).map(({ master }) => master));
  return [
    ...new Set(listSealedMasters(site))
      .difference(findMastersUsing(keptKeyIds))
      .union(findMastersUsing(droppedKeyIds)),
  ].sort();
}

/** A recovered folder has no master's options, so such a master is assumed to be sealed. */
function listSealedMasters({ secrets }: Installation): string[] {
  return listMasterIds(secrets).filter((id) => {
    const conf = secrets.find(findMasterOptionsFile(secrets, id));
    return conf === undefined || hasBridgeKeySetting(conf);
  });
}

function toKeyIds(privateKeys: readonly (string | undefined)[]): Set<string> {
  const valid = privateKeys.map((text = '') => text.trim()).filter(isBridgeKey);
  return new Set(valid.map((key) => bridgeKeyId(derivePublicBridgeKey(key, BRIDGE_KEY_FILE))));
}
