// The part of `minion add --like` that deals with the stops of an export.
import type { Api } from '@colonnade/api-client';
import { isStopName, STOP } from '@colonnade/contracts';
import { type Model, type Pillar, readGrants } from './minion-model.ts';

/** How the export ends the name of a collection that holds a single host's file. */
const OF_ONE_HOST = ' (one host)';

/** The collections of one file share its number, as in `MASTER.sls.02-app.stage-dev`. */
const FILE_PREFIX = /^.*?\.sls\.\d+-/u;

type Minion = {
  id: string;
  collections: readonly string[];
  rule_collections?: string[] | undefined;
  last_request_at?: string | undefined;
};

/**
 * Finds the collections that the model has by a rule on its grains, and that a stopped minion must join by name. The
 * warnings describe the stops that remain.
 * @param named the minion's explicit memberships, including the copied ones
 */
export async function liftStops(api: Api, model: Model, minion: Minion, named: string[]) {
  const found = { collections: [] as string[], warnings: [] as string[] };
  if (!model.hasStops) return found;
  const stops = await readStops(api, model, minion, named);
  const params = { master: model.master, id: minion.id };
  // Grains that haven't arrived yet may match a rule.
  const isKnown = async () =>
    minion.last_request_at !== undefined ||
    (await api.tryCall('GET /masters/:master/minions/:id/inventory', { params })) !== undefined;
  const mayCopy = stops.length > 0 && (await isKnown());
  for (const { name, reasons } of stops) {
    const needed = await findLifting(api, model, minion, name);
    if (needed.length === 0) found.warnings.push(...reasons.map((reason) => `${minion.id}: ${reason}`));
    else if (!mayCopy)
      found.warnings.push(adviseWithoutGrains(minion, needed, await mayBePersonal(api, model, needed)));
    else if (await mayBePersonal(api, model, needed)) {
      const step = `If it is shared, add ${flagsFor(needed)}`;
      found.warnings.push(
        `${minion.id} is not placed, because it would get a secret that only ${model.id} has. ${step}`,
      );
    } else found.collections.push(...needed);
  }
  found.collections = await withOverrides(api, minion, found.collections);
  if (found.collections.length > 0)
    found.warnings.push(
      `${minion.id} keeps these collections and their secrets even if its grains change. If they do, run "colonnade minion remove ${model.master} ${minion.id} ${flagsFor(found.collections)}"`,
    );
  // Files that the minion joined earlier must stay in order with the new ones.
  const earlier = minion.collections.filter((id) => FILE_PREFIX.test(id) && !model.collections.includes(id));
  return { ...found, collections: [...earlier, ...found.collections].sort() };
}

function flagsFor(collections: readonly string[]): string {
  return collections.map((id) => `--collection ${id}`).join(' ');
}

/** Neither a registered salt-ssh host nor the master's own ID sends its first grains by itself. */
function adviseWithoutGrains({ id }: Minion, needed: readonly string[], isPersonal: boolean): string {
  const step = isPersonal ? 'target it in top.sls and export again' : `add ${flagsFor(needed)}`;
  return [
    `${id} has sent no grains yet, so run this again if its first request is stopped`,
    'For a salt-ssh host, first run "salt-run colonnade.inventory hosts=FILE"',
    `For the master's own ID, ${step}`,
  ].join('. ');
}

/**
 * A membership by name wins over all memberships by rule. To keep the order of the files, the minion also joins by name
 * those of its later collections that have the same pillars.
 */
async function withOverrides(api: Api, minion: Minion, lifting: readonly string[]): Promise<string[]> {
  const joined: string[] = [];
  const overriding = new Set<string>();
  for (const id of [...new Set([...lifting, ...(minion.rule_collections ?? [])])].sort()) {
    if (joined.length === 0 && !lifting.includes(id)) continue;
    const { pillars } = await readGrants(api, [id]);
    const names = pillars.map(({ name }) => name).filter((name) => !isStopName(name));
    if (!lifting.includes(id) && !names.some((name) => overriding.has(name))) continue;
    joined.push(id);
    for (const name of names) overriding.add(name);
  }
  return joined;
}

async function readStops(api: Api, { master }: Model, { id }: Minion, collections: string[]) {
  const body = { master, minion_id: id, collections, with_rules: true };
  const { keys } = await api.call('POST /explain/preview', { body });
  return keys
    .map(({ name, fields = [] }) => ({ name, reasons: fields.flatMap(({ fault }) => fault ?? []) }))
    .filter(({ name, reasons }) => isStopName(name) && reasons.length > 0);
}

/** Every minion and every stop of one command needs the same collections. */
const filesOf = new WeakMap<Model, { ofFiles: string[]; pillars: Pillar[] }>();

async function readFiles(api: Api, model: Model) {
  const ofFiles: string[] = [];
  for (const id of model.byRule.filter((one) => one.startsWith(`${model.master}.sls.`)))
    if (!(await api.call('GET /collections/:id', { params: { id } })).name.endsWith(OF_ONE_HOST))
      ofFiles.push(id);
  const { pillars } = await readGrants(api, ofFiles);
  filesOf.set(model, { ofFiles, pillars });
  return { ofFiles, pillars };
}

/** Lifting the top file's stop also takes each of the model's files that the minion lacks. */
async function findLifting(api: Api, model: Model, minion: Minion, stop: string): Promise<string[]> {
  const { ofFiles, pillars } = filesOf.get(model) ?? (await readFiles(api, model));
  const lifting = pillars
    .filter(({ name, outline }) => name === stop && outline === true)
    .map(({ tgt_id }) => tgt_id);
  if (stop !== `${STOP}/top` || lifting.length === 0) return lifting;
  const present = new Set(minion.rule_collections?.map(fileOf));
  return ofFiles.filter((id) => !present.has(fileOf(id)));
}

/** A grain such as a serial number can give a minion a collection to itself, whose secrets are then its own. */
async function mayBePersonal(api: Api, { master }: Model, ids: readonly string[]): Promise<boolean> {
  for (const collection of ids) {
    const { items } = await api.call('GET /minions', { query: { master, collection, limit: '2' } });
    if (items.length < 2 && (await readGrants(api, [collection])).secrets.length > 0) return true;
  }
  return false;
}

function fileOf(collection: string): string {
  return FILE_PREFIX.exec(collection)?.[0] ?? collection;
}
