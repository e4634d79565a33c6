import { MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { fc } from '@colonnade/test-support/property';
import { createRandom, type Random } from '@colonnade/test-support/random';
import { fromPlain, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { createMarker, formatReference, listMarkers, valueToOutline } from '@colonnade/value/outline';

// An estate as the records of an import. Its scopes share a few names and keys, so that their layers overlap.

export const MASTER = 'm1';
const MINIONS = ['web-1.example', 'Web_1', 'db-1', 'db-2.example', 'köln 1', 'mail-1'];
const NAMES = Array.from({ length: 16 }, (_, i) => `app${i}`);
const STRATEGIES = ['whole', 'deep', 'deep', 'deep_append', 'deep_unique'];
const KEYS = ['b', 'a', '22', '!int 22', '!!x', '{{ c }}'];
const RULES = [
  { field: 'minion_id', op: 'glob', pattern: 'db-*' },
  { field: 'os.name', op: 'eq', value: 'Debian' },
  { field: 'os.version', op: 'ge', value: '11.2' },
  { field: 'roles', op: 'eq', value: 'web' },
  { field: 'hostname', op: 'glob', pattern: '*.lan' },
  { not: { field: 'ips', op: 'exists' } },
  { field: 'properties.grains.site', op: 'ne', value: 'east' },
];
const COLLECTIONS = [...RULES.keys(), 7, 8].map((i) => `c${i}`);
const EDGE_CASE_VALUES: readonly Value[] = [
  '{{ 7 * 7 }}',
  '{% if %}',
  'two\nlines\n',
  'yes',
  '0644',
  1,
  1n,
  null,
  createMarker('!binary', '/wA='),
  createMarker('!int', '18446744073709551615'),
];
const REFERENCES = [
  createMarker('!ref', 'site'),
  createMarker('!ref', 'shared:host'),
  createMarker('!ref', 'colonnade:grains:site'),
  createMarker('!ref', 'login:key:public'),
  createMarker('!secret-ref', 'shared:word'),
  createMarker('!secret-ref', 'vault:inner'),
  createMarker('!text', `\${colonnade:host}.\${site:name}@\${colonnade:master}`),
  createMarker('!secret-text', `\${shared:host}:\${shared:word}`),
];
const RECIPES = [
  { type: 'password', previous: true },
  { type: 'password', per: 'minion', length: 16n },
  { type: 'ssh-key' },
].map((recipe) => createMarker('!generate', fromPlain(recipe)));

export type RandomEstate = {
  records: ValueObject[];
  /** The output of `grains.items`. The last two minions have no file. */
  grains: ValueObject;
  /** The real values of some secrets, for --secrets. */
  secrets: ValueObject;
};

export async function createRandomEstate(seed: number): Promise<RandomEstate> {
  const random = createRandom(seed);
  const values = (await fc.sample(arbitraryValue(2), { seed, numRuns: 200 })).map(valueToOutline);
  const minionsWithFiles = MINIONS.slice(0, -2);
  const base = { tgt_type: 'root' };
  const scopes = [
    base,
    ...COLLECTIONS.map((id) => ({ tgt_type: 'collection', collection_id: id })),
    ...minionsWithFiles.map((id) => ({ tgt_type: 'minion', master: MASTER, minion_id: id })),
  ];
  const secrets = toOrderedObject([['vault', fromPlain({ z: 1n, inner: { b: 'sealed', a: [true] } })]]);
  const buildPillar = (scope: object, name: string, outline: Value, hidden = false): ValueObject => {
    for (const { marker, path } of listMarkers(outline))
      if (marker['!secret'] === 'known') secrets[formatReference(name, path)] = 'known';
    return { kind: 'pillar', ...scope, name, outline, hidden };
  };
  const pickStrategies = (names: readonly string[]) =>
    toOrderedObject(names.map((name) => [name, random.pick(STRATEGIES)]));
  const records: ValueObject[] = [
    ...COLLECTIONS.map((id, i) => {
      const parent_id = i > 0 && random.chance(0.4) ? random.pick(COLLECTIONS.slice(0, i)) : null;
      return fromPlain({
        kind: 'collection',
        id,
        name: id,
        parent_id,
        rule: RULES[i] ?? null,
      }) as ValueObject;
    }),
    ...minionsWithFiles.map((id) => ({
      kind: 'minion',
      master: MASTER,
      id,
      collections: random.pickSome(COLLECTIONS, 3),
    })),
    { kind: 'pillar', ...base, name: 'vault', value: secrets.vault ?? null, is_secret: true },
    buildPillar(base, 'login', { key: createMarker('!generate', { type: 'ssh-key', per: 'minion' }) }, true),
    ...scopes.flatMap((scope, index) => {
      const shouldInclude = (chance: number) => scope === base || random.chance(chance);
      const shared = { host: `host-${index}`, word: createMarker('!secret', 'unknown') };
      return [
        buildPillar(scope, `in${index}`, true),
        ...(shouldInclude(0.3)
          ? [
              buildPillar(
                scope,
                MERGE_OPTIONS_PILLAR,
                pickStrategies(scope === base ? NAMES : random.pickSome(NAMES, 4)),
              ),
            ]
          : []),
        ...(shouldInclude(0.3)
          ? [buildPillar(scope, 'site', { name: `site-${index}`, more: random.pick(values) })]
          : []),
        ...(shouldInclude(0.3) ? [buildPillar(scope, 'shared', shared, shouldInclude(0.7))] : []),
        ...NAMES.filter(() => shouldInclude(0.3)).map((name) =>
          buildPillar(scope, name, generateMapping(random, values, 2), random.chance(0.03)),
        ),
      ];
    }),
  ];
  const grains = toOrderedObject(MINIONS.map((id) => [id, generateGrains(random, id)]));
  return { records, grains, secrets };
}

function generateMapping(random: Random, values: readonly Value[], depth: number): Value {
  const generateItem = (): Value => random.pick(random.pick([EDGE_CASE_VALUES, values, REFERENCES]));
  const generateMember = (): Value => {
    if (depth > 1 && random.chance(0.3)) return generateMapping(random, values, depth - 1);
    if (random.chance(0.25))
      return [
        generateItem(),
        ...random.pickSome([...EDGE_CASE_VALUES, createMarker('!secret', 'unknown')], 3),
      ];
    return random.chance(0.3)
      ? random.pick([createMarker('!remove', null), createMarker('!secret', 'unknown'), ...RECIPES])
      : generateItem();
  };
  const members = random.pickSome(KEYS, 6).map((key) => [key, generateMember()] as const);
  return toOrderedObject(
    random.chance(0.2) ? [...members, ['given', createMarker('!secret', 'known')]] : members,
  );
}

function generateGrains(random: Random, id: string): Value {
  return fromPlain({
    id,
    saltversion: '3008.0',
    fqdn: random.pick(['a.lan', 'b.example', '']),
    os: random.pick(['Debian', 'Rocky']),
    osrelease: random.pick(['9.4', '11.10', '12']),
    roles: random.pick<Value>(['web', ['db', 'web'], [], null]),
    ipv4: ['127.0.0.1', ...random.pickSome(['169.254.0.1', '192.0.2.1'], 1)],
    ipv6: ['::1', ...random.pickSome(['fe80::1', '2001:db8::1'], 1)],
    site: random.pick<Value>(['east', 'west', 7n]),
  });
}
