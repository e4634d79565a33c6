// A copy of an installation has production's hooks, webhooks and credentials. The folder and each backup therefore
// record where production runs, and anywhere else is a rehearsal until the operator says otherwise.
import { ColonnadeError } from '@colonnade/contracts';
import { type BackupManifest, type Production, zProduction } from './backup/manifest.ts';
import { writeFolderRecord } from './history/folder-record.ts';
import type { Installation } from './installation.ts';
import { listUnrecordedPlaces } from './migrations.ts';
import { parseMongoUrl } from './mongodb-url.ts';
import type { SecretsFolder } from './secrets.ts';

const PRODUCTION_FILE = '.production';
/** The outside database that a rehearsal's restore found empty. */
const DATABASE_FILE = '.rehearsal-database';

/** The result of a restore's checks. It is saved only once the restore goes ahead. */
const unsavedRecords = new WeakMap<SecretsFolder, Production>();

function describeInstallation({ config, hosts, url }: Installation): Production {
  const outside = Object.entries(config.outside ?? {}).flatMap(([name, endpoint]) =>
    endpoint ? [[`outside.${name}`, endpoint.address]] : [],
  );
  return {
    places: config.kubernetes === undefined ? [...hosts] : [`the namespace ${config.kubernetes}`],
    addresses: { url: new URL(url).host, ...Object.fromEntries(outside) },
  };
}

/** A damaged record counts as none, because it must never stop production's backups. */
function readProduction({ secrets }: Installation): Production | undefined {
  try {
    return unsavedRecords.get(secrets) ?? zProduction.parse(JSON.parse(secrets.find(PRODUCTION_FILE) ?? ''));
  } catch {
    return undefined;
  }
}

/** Whether this installation must call nothing outside itself. A cluster that keeps any host is still production. */
export function isRehearsal(site: Installation): boolean {
  const production = readProduction(site);
  if (production === undefined || site.isProduction) return false;
  if (production.other_cluster !== undefined) return true;
  return !describeInstallation(site).places.some((place) => production.places.includes(place));
}

/** The record for a backup. One that a rehearsal takes still names production. */
export const describeProduction = (site: Installation): Production | undefined =>
  isRehearsal(site) ? readProduction(site) : describeInstallation(site);

/** Takes a backup's record, unless the folder has its own, which is never older. */
export function adoptProduction(site: Installation, record: Production | undefined): void {
  if (record !== undefined && readProduction(site) === undefined) unsavedRecords.set(site.secrets, record);
}

/**
 * Call this after `adoptProduction` and `compareClusters`. If nothing shows whether a restore is production, the
 * operator has to say so, because either guess would do harm.
 * @param isDeclared whether `--rehearsal` was given
 * @throws ColonnadeError `misconfigured`
 */
export function settleRehearsal(site: Installation, { trial }: BackupManifest, isDeclared: boolean): void {
  const refuse = (reason: string) => new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);
  if (site.isProduction) {
    if (isDeclared) throw refuse('give either --production or --rehearsal');
    return;
  }
  const { places, addresses } = describeInstallation(site);
  const former = listUnrecordedPlaces(site);
  const others = [...new Set(former)].filter((place) => !places.includes(place));
  const isKnown = readProduction(site) !== undefined || (former.length > 0 && others.length === 0);
  if (isKnown) {
    if (isDeclared && !isRehearsal(site))
      throw refuse(`${places.join(', ')} is where production runs, so rehearse elsewhere`);
  } else if (isDeclared) {
    // Any address that colonnade.yaml names may still be production's.
    if (site.config.url === undefined) delete addresses.url;
    const record = { places: others, addresses };
    unsavedRecords.set(site.secrets, record);
    // Save it now, because the keys that an interrupted restore leaves behind would pass for production's.
    writeFolderRecord(site, PRODUCTION_FILE, JSON.stringify(record));
  } else if (trial === undefined)
    throw refuse(
      'neither the backup nor this folder shows where production runs. Add --production if this restore replaces it, or --rehearsal for a copy that runs no hooks and calls no webhooks',
    );
}

/**
 * Notes whether a restore goes to another cluster than production's. Both lists are digests of a cluster's CAs.
 * @param source the backup's cluster, which is production's unless the record names another
 */
export function compareClusters(site: Installation, source: string[], target: readonly string[]): void {
  const production = readProduction(site);
  if (production === undefined) return;
  const expected = production.other_cluster ?? source;
  const isSame = expected.some((digest) => target.includes(digest));
  unsavedRecords.set(site.secrets, { ...production, other_cluster: isSame ? undefined : expected });
}

/** The files of `secrets` that a job folder needs for `isRehearsal`. */
export const listRehearsalSecretFiles = (site: Installation): string[] =>
  isRehearsal(site) ? [PRODUCTION_FILE] : [];

/** Call this only once the hosts have passed their checks, so that a mistyped name doesn't become production. */
export function recordProduction(site: Installation): void {
  const { config, secrets } = site;
  const isNeeded =
    config.backup !== undefined ||
    'notify' in config ||
    secrets.has(PRODUCTION_FILE) ||
    unsavedRecords.has(secrets);
  const record = isRehearsal(site) ? unsavedRecords.get(secrets) : describeInstallation(site);
  if (isNeeded && record) writeFolderRecord(site, PRODUCTION_FILE, JSON.stringify(record));
}

const getDatabaseAddress = ({ config }: Installation) => config.mongodb?.split('?')[0];

/** Call this once a restore has found the outside database empty. */
export function recordRehearsalDatabase(site: Installation): void {
  const address = getDatabaseAddress(site);
  if (address !== undefined && isRehearsal(site)) writeFolderRecord(site, DATABASE_FILE, address);
}

/**
 * Production's database has the same passwords and installation ID as its copy, and may go by several names. A rehearsal
 * therefore gets only the one that its own restore filled.
 * @throws ColonnadeError `misconfigured`
 */
export function assertRehearsalOwnsDatabase(site: Installation): void {
  const address = getDatabaseAddress(site);
  if (address === undefined || !isRehearsal(site) || site.secrets.find(DATABASE_FILE) === address) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: this is a rehearsal, and the database ${parseMongoUrl(address).database} may be production's. Set "mongodb" to the one that you restored into, or restore into an empty one. If this replaces production, add --production`,
  );
}

/**
 * Whether this is a rehearsal, and the setting holds one of production's addresses. A rehearsal has production's CA and
 * credentials, so no client would notice that it had reached the wrong installation.
 * @param setting `url`, or a path such as `outside.bridge`
 */
export function isProductionAddress(site: Installation, setting: string): boolean {
  const address = describeInstallation(site).addresses[setting] ?? '';
  return isRehearsal(site) && Object.values(readProduction(site)?.addresses ?? {}).includes(address);
}

/** The API's address for the operator's commands and new masters. Those of a rehearsal must not write to production. */
export function getClientUrl(site: Installation): string {
  const [host] = site.hosts;
  return host !== undefined && isProductionAddress(site, 'url')
    ? `https://${host}:${site.ports.proxy}`
    : site.url;
}

/** Prints that this is a rehearsal, if it is one, and which of production's addresses it has. */
export function warnAboutRehearsal(site: Installation): void {
  const production = readProduction(site);
  if (production === undefined || !isRehearsal(site)) return;
  const { kubernetes } = site.config;
  const where =
    (production.places.join(', ') || 'elsewhere') + (production.other_cluster ? ' in another cluster' : '');
  site.print(
    `warning: production is recorded as ${where}, so this is a rehearsal, which runs no hooks, calls no webhooks, and sends no backups or notifications. If it replaces production, run "colonnade deploy ${kubernetes ? 'files DIR' : 'apply'} --production"`,
  );
  const shared = Object.entries(describeInstallation(site).addresses)
    .filter(([setting]) => isProductionAddress(site, setting))
    .map(([setting, address]) => `${address} (${setting})`);
  if (shared.length === 0) return;
  const outcome = kubernetes
    ? 'Without --production, its gateway does not claim such an address, so clients and masters that use one do not reach it'
    : `Without --production, its commands and new masters use ${getClientUrl(site)} instead`;
  site.print(`warning: this rehearsal has production's address ${shared.join(' and ')}. ${outcome}`);
}
