// The pillars that steps write. The pools are small, so that names collide, override and refer to each other.
import {
  type Content,
  ENVS,
  type Estate,
  getField,
  getTag,
  isLookupName,
  LOOKUP_PREFIX,
  listMarkers,
  MERGE_OPTIONS,
  mapMarkers,
  parseAddress,
  parseEnvName,
  parseScope,
  putPillar,
  SECRETS_COLLECTION,
  toEnvName,
  type Value,
} from '../estate.ts';
import { FILE_ENVS, type Lookup } from '../lookups.ts';
import { findOwner, TEAMS } from '../users.ts';
import type { Chooser } from './operation.ts';

/** A pillar is renamed only within its family. */
const FAMILIES = {
  port: ['port', 'app_port'],
  host: ['host', 'app_host'],
  app: ['app', 'mail'],
  key: ['app_key', 'key'],
  files: ['files', 'app_files'],
  token: ['web/token', 'db/token'],
  password: TEAMS.map((team) => `${LOOKUP_PREFIX}${team}/password`),
  dsn: [`${LOOKUP_PREFIX}dsn`, `${LOOKUP_PREFIX}login`],
  options: [MERGE_OPTIONS],
};
export const LOOKUP_NAMES = [...FAMILIES.password, ...FAMILIES.dsn];
/** Every lookup that a pillar tree may make. */
export const LOOKUPS = LOOKUP_NAMES.flatMap((name) => FILE_ENVS.map((env): Lookup => ({ name, env })));
const MAX_PILLARS = 30;

export const GENERATE = { '!generate': { type: 'password' } };
/** Keeps the secret that is stored at its path. */
const KEEP = { '!secret': null };

/** A rename can also turn a shared value into an environment's, and back. */
export function listRelatives(pillarName: string): string[] {
  const { name, env } = parseEnvName(pillarName);
  const names = Object.values(FAMILIES).find((family) => family.includes(name)) ?? [];
  if (!isLookupName(name)) return names;
  const inSameEnv = names.map((other) => (env === undefined ? other : toEnvName(other, env)));
  return [...inSameEnv, name, ...ENVS.map((other) => toEnvName(name, other))];
}

export function chooseScope({ estate, pick, chance }: Chooser): string {
  if (chance(0.12)) return pick(['base', 'base', 'env prod']);
  if (chance(0.2)) return `minion ${pick(Object.keys(estate.minions))}`;
  return `collection ${pick([...Object.keys(estate.collections), ...TEAMS])}`;
}

export const choosePillar = ({ estate, one }: Chooser, test = (_: Content) => true) =>
  one(
    Object.entries(estate.pillars).filter(([address, pillar]) => !address.startsWith('task') && test(pillar)),
  )[0];

export function chooseNewAddress(chooser: Chooser, scope = chooseScope(chooser)): string {
  const { estate, pick, one, chance } = chooser;
  const names = pick([
    ...Object.values(FAMILIES),
    FAMILIES.password,
    FAMILIES.password,
    FAMILIES.host,
    FAMILIES.app,
  ]);
  const sharedName = chance(0.5) ? String(names[0]) : pick(names);
  const name = isLookupName(sharedName) && chance(0.45) ? toEnvName(sharedName, pick(ENVS)) : sharedName;
  const isShared = scope === 'base' || scope.startsWith('env');
  const address = `${isLookupName(name) && isShared ? `collection ${SECRETS_COLLECTION}` : scope} ${name}`;
  const hasRoom = Object.keys(estate.pillars).length < MAX_PILLARS;
  return one(hasRoom && !(address in estate.pillars) ? [address] : []);
}

/** Chooses what a user writes: `!secret` can be null, and `!generate` is a recipe. */
export function chooseContent({ estate, pick, chance, below, unique }: Chooser, address: string): Content {
  const { scope, name } = parseAddress(address);
  const existing = estate.pillars[address];
  const team = findOwner(estate, scope) ?? pick(TEAMS);
  const secret = () => ({ '!secret': unique('s') });
  const keepOr = (path: string[], value: Value) =>
    getTag(getField(existing?.value, path)) === '!secret' && chance(0.5) ? KEEP : value;
  const password = `${LOOKUP_PREFIX}${chance(0.8) ? team : pick(TEAMS)}/password`;
  const site = { '!ref': 'colonnade:grains:site' };
  const is = (family: keyof typeof FAMILIES) => FAMILIES[family].includes(parseEnvName(name).name);
  if (existing?.isWhole || (is('key') && !existing)) return { value: secret(), isWhole: true };
  if (is('options'))
    return { value: { [pick(['app', 'app', `${LOOKUP_PREFIX}dsn`])]: pick(['deep', 'deep', 'whole']) } };
  if (is('port')) return { value: 1 + below(99) };
  if (is('host') || is('key')) return { value: unique('h'), hidden: chance(0.2) };
  if (is('token'))
    return { value: pick<Value>([secret(), GENERATE, keepOr([], secret())]), hidden: chance(0.8) };
  if (is('password'))
    return {
      value: pick<Value>([secret(), GENERATE, GENERATE, { '!secret-ref': `${team}/token` }]),
      hidden: true,
    };
  if (is('dsn')) {
    const values: Value[] = [
      { '!secret-text': `\${${password}}@\${host}` },
      { password: GENERATE, site },
      { site },
    ];
    return { value: pick<Value>([...values, { '!secret-ref': 'app:password' }]), hidden: true };
  }
  if (is('files'))
    return {
      value: [
        { path: '/a', text: secret() },
        { path: '/b', text: existing ? secret() : unique('h') },
      ],
    };
  const reference = { '!secret-ref': pick([`${team}/token`, password, password, 'app_key', 'app:password']) };
  const other = pick<Value>([{ '!ref': 'port' }, { '!text': `//\${host}` }, site, unique('h')]);
  if (chance(0.3)) return { value: { other } };
  return { value: { password: keepOr(['password'], pick<Value>([secret(), GENERATE, reference])), other } };
}

/** Returns the model's value for one that a user wrote. A recipe keeps the value that was generated at its path. */
export function settle(written: Value, stored: Value | undefined, n: number): Value {
  return mapMarkers(written, ({ tag, text, path }) => {
    const previous = getField(stored, path) ?? null;
    if (tag === '!generate') return getTag(previous) === tag ? previous : { [tag]: `g${n}${path.join('')}` };
    return tag === '!sealed' || text === null ? previous : { [tag]: text };
  });
}

export function writeContent(estate: Estate, address: string, content: Content, n: number): void {
  const existing = estate.pillars[address];
  const value = settle(content.value, existing?.value, n);
  const { hidden = false, isWhole = false } = content;
  putPillar(estate, { id: existing?.id ?? `p${n}`, ...parseAddress(address), value, hidden, isWhole });
}

export const isPlain = ({ value, hidden }: Content) => !hidden && listMarkers(value).length === 0;

/** Returns the fields of a request or an imported record. */
export function toContentFields(content: Content) {
  const { value, hidden = false, isWhole } = content;
  if (isWhole) return { value: getField(value, ['!secret']), is_secret: true };
  return isPlain(content) ? { value } : { outline: value, hidden };
}

export function toTarget(scope: string) {
  const { kind, id } = parseScope(scope);
  if (kind === 'collection') return { tgt_type: kind, collection_id: id };
  const [master, minion_id] = id.split('/');
  if (kind === 'minion') return { tgt_type: kind, master, minion_id };
  return { tgt_type: 'root', ...(kind === 'env' && { env: id }) };
}
