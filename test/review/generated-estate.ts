import { MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import type { Random } from '@colonnade/test-support/random';

// A small estate as files, and random edits to it. There are few names and keys, so that layers overlap.

/** Every value is a single line of YAML. */
type Scope = { pillars: Record<string, string>; hidden?: Record<string, string> };
type Collection = Scope & { parent?: string | undefined; rule?: string | undefined };

export type GeneratedEstate = {
  base: Required<Scope>;
  dev: Scope;
  collections: Record<string, Collection>;
  minions: Record<string, Scope & { collections: string[] }>;
};

export const MASTER = 'm1';
export const MINIONS = ['web-1', 'web-2', 'db-1', 'db-2'];
/** No edit or rule names this minion, so it represents a new one. */
export const SPARE_MINION = 'spare';

const COLLECTIONS = ['c1', 'c2', 'c3', 'c4', 'c5'];
/** A value refers only to earlier names, so there are no cycles. `base` defines all of them. */
const NAMES = ['site', 'ntp', 'nginx', 'users'];
const KEYS = ['a', 'b', 'c'];
const SCALARS = ['1', '1.0', '2', 'x', 'z', 'true', 'null'];
const STRATEGIES = ['whole', 'deep', 'deep', 'deep_append', 'deep_unique'];
const PATTERNS = ['web-*', 'db-*', '*-1', '*-2', '*-?'];
const TEXT = `!text '\${colonnade:host}.\${site:name}'`;

/** Generates an estate with every kind of record. */
export function generateEstate(random: Random): GeneratedEstate {
  const pillars = Object.fromEntries(NAMES.map((name) => [name, `{a: 1, b: [x], name: ${name}}`]));
  const generateScope = () => ({
    pillars: { nginx: generateMapping(random, [], 2), ntp: generateMapping(random, [], 2) },
  });
  return {
    base: {
      pillars: { ...pillars, users: `{a: !ref ntp, b: ${TEXT}}`, [MERGE_OPTIONS_PILLAR]: '{nginx: deep}' },
      hidden: {},
    },
    dev: generateScope(),
    collections: {
      c1: generateScope(),
      c2: { ...generateScope(), parent: 'c1' },
      c3: { ...generateScope(), rule: generateRule(random) },
    },
    minions: Object.fromEntries(
      MINIONS.map((id, i) => [
        id,
        i % 2 ? { ...generateScope(), collections: [] } : { pillars: {}, collections: ['c2'] },
      ]),
    ),
  };
}

type Edit = (estate: GeneratedEstate, random: Random) => void;

/** An edit may change nothing, or break a reference. */
export const EDITS: Readonly<Record<string, Edit>> = {
  'set a pillar'(estate, random) {
    const name = random.pick([...NAMES, 'extra']);
    const { pillars, hidden = {} } = pickScope(estate, random);
    const targets = name === 'extra' ? NAMES : NAMES.slice(0, NAMES.indexOf(name));
    (name in hidden ? hidden : pillars)[name] =
      name === 'site'
        ? `{name: ${random.pick(KEYS)}, a: ${generateMember(random, [], 1)}}`
        : generateMapping(random, targets, 2);
  },
  'set merge options'(estate, random) {
    const options = random.pickSome(NAMES, 4).map((name) => `${name}: ${random.pick(STRATEGIES)}`);
    pickScope(estate, random).pillars[MERGE_OPTIONS_PILLAR] = `{${options.join(', ')}}`;
  },
  'change a rule'({ collections }, random) {
    random.pick(Object.values(collections)).rule = random.chance(0.7) ? generateRule(random) : undefined;
  },
  'change memberships'({ collections, minions }, random) {
    random.pick(Object.values(minions)).collections = random.pickSome(Object.keys(collections), 3);
  },
  'move a collection'({ collections }, random) {
    const [id, moved] = random.pick(Object.entries(collections));
    const parent = random.pick(Object.keys(collections));
    // When a collection moves below its own descendant, its children take its old place.
    for (
      let ancestorId: string | undefined = parent;
      ancestorId !== undefined;
      ancestorId = collections[ancestorId]?.parent
    ) {
      const ancestor = collections[ancestorId];
      if (ancestor?.parent === id) ancestor.parent = moved.parent;
    }
    moved.parent = parent === id ? undefined : parent;
  },
  'delete a pillar'(estate, random) {
    const scope = pickScope(estate, random);
    const name = random.pick(Object.keys(scope.pillars));
    if (scope !== estate.base || !NAMES.includes(name)) delete scope.pillars[name];
  },
  'create or delete a collection'({ collections, minions }, random) {
    const id = random.pick(COLLECTIONS.slice(1));
    const existing = collections[id];
    if (existing === undefined) {
      const pillars = { nginx: generateMapping(random, ['ntp'], 2) };
      collections[id] = {
        pillars,
        parent: random.pick(Object.keys(collections)),
        rule: generateRule(random),
      };
      return;
    }
    delete collections[id];
    for (const child of Object.values(collections)) if (child.parent === id) child.parent = existing.parent;
    for (const minion of Object.values(minions))
      minion.collections = minion.collections.filter((otherId) => otherId !== id);
  },
  'hide or show a pillar'({ base: { pillars, hidden } }) {
    const isHidden = 'ntp' in hidden;
    const from = isHidden ? hidden : pillars;
    const to = isHidden ? pillars : hidden;
    to.ntp = from.ntp as string;
    delete from.ntp;
  },
};

/** Returns each file's path within the folder and its contents. */
export function toEstateFiles({ base, dev, collections, minions }: GeneratedEstate): [string, string][] {
  const toFiles = (folder: string, scopes: Readonly<Record<string, Scope>>) =>
    Object.entries(scopes).map(([id, scope]): [string, string] => [
      `${folder}/${id}.yaml`,
      formatScope(scope),
    ]);
  return [
    ...toFiles('.', { base }),
    ...toFiles('envs', { dev }),
    ...toFiles('collections', collections),
    ...toFiles(`minions/${MASTER}`, minions),
  ];
}

function formatScope(scope: Scope): string {
  const formatField = (field: unknown): string => {
    if (typeof field === 'string') return field;
    if (Array.isArray(field)) return `[${field.join(', ')}]`;
    return `{${formatMembers(field as object).join(', ')}}`;
  };
  const formatMembers = (fields: object) =>
    Object.entries(fields).flatMap(([key, field]) =>
      field === undefined ? [] : `${key}: ${formatField(field)}`,
    );
  return `${formatMembers(scope).join('\n')}\n`;
}

function pickScope({ base, dev, collections, minions }: GeneratedEstate, random: Random): Scope {
  return random.pick<Scope>([base, base, dev, ...Object.values(collections), ...Object.values(minions)]);
}

function generateRule(random: Random): string {
  const glob = () => `{field: minion_id, op: glob, pattern: "${random.pick(PATTERNS)}"}`;
  return random.chance(0.5) ? glob() : `{${random.pick(['all', 'any'])}: [${glob()}, ${glob()}]}`;
}

function generateMapping(random: Random, targets: readonly string[], depth: number): string {
  const members = random
    .pickSome(KEYS, 5)
    .map((key) => `${key}: ${generateMember(random, targets, depth - 1)}`);
  return `{${members.join(', ')}}`;
}

function generateMember(random: Random, targets: readonly string[], depth: number): string {
  if (targets.length > 0 && random.chance(0.25)) {
    const target = random.pick(targets);
    return random.pick([TEXT, `!ref ${target}`, `!ref ${target}`, `!ref '${target}:a'`]);
  }
  if (depth > 0 && random.chance(0.4)) return generateMapping(random, targets, depth);
  return random.chance(0.4) ? `[${random.pickSome(SCALARS, 3).join(', ')}]` : random.pick(SCALARS);
}
