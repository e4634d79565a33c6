import type { AuditAttributes } from '@colonnade/audit';
import type { Random } from '@colonnade/test-support/random';
import { rulePatterns, sampleValues } from './sample-values.ts';
import { type DocumentTree, toJson, toYaml } from './tree.ts';

/** Scalars that only look like strings, or that have the wrong type. */
const LITERALS = ['null', '1', '1.5', 'true', 'false', '-0', '1e3', '[]', '{}'];
const YAML_LITERALS = [
  'yes',
  'no',
  'on',
  'y',
  'N',
  '~',
  '0x1f',
  '0777',
  '1_000',
  '2001-01-01',
  '.5',
  '1:30',
  '0o7',
  '',
];
const YAML_BAD = [
  '.inf',
  '-.INF',
  '.nan',
  '*nowhere',
  '!!int x',
  '!!bool 1',
  '!!str 5',
  '!local 7',
  '!!binary YQ==',
  '!!float 3',
];
const UNKNOWN_KEYS = ['foo', 'Level', 'rule', 'users ', 'metadata', 'namespace', 'RULES', 'x.y', ''];

/** Generates a policy in JSON or YAML. Most are well formed, and many contain an error or two. */
export function generatePolicy(random: Random): string {
  const yaml = random.chance(0.6);
  const faultRate = random.chance(0.5) ? 0 : random.pick([0.005, 0.02, 0.1]);
  const tree = generatePolicyTree({ random, yaml, faultRate });
  const text = yaml ? addAnchors(toYaml(tree, random), random) : toJson(tree, random);
  return random.chance(0.04) ? corrupt(text, yaml, random) : text;
}

type GeneratorContext = { random: Random; yaml: boolean; faultRate: number };

function generatePolicyTree(context: GeneratorContext): DocumentTree {
  const { random } = context;
  const entries: [string, DocumentTree][] = [
    [
      'apiVersion',
      {
        text: pickMaybeInvalid(context, 'audit.k8s.io/v1', [
          'audit.k8s.io/v2',
          'v1',
          '',
          'audit.k8s.io',
          '/',
          'a/b/c',
        ]),
      },
    ],
    [
      'kind',
      { text: pickMaybeInvalid(context, 'Policy', ['policy', 'Event', 'PolicyList', '', 'EventList']) },
    ],
    ['rules', generateRules(context)],
  ];
  if (random.chance(0.3)) entries.push(['omitStages', generateStages(context)]);
  if (random.chance(0.3)) entries.push(['omitManagedFields', generateFlag(context)]);
  if (random.chance(0.15)) entries.push(['metadata', generateMetadata(context)]);
  return injectBadKeys(context, entries);
}

function generateRules(context: GeneratorContext): DocumentTree {
  const { random } = context;
  if (shouldInjectFault(context))
    return random.pick<DocumentTree>([{ list: [] }, { literal: 'null' }, { text: 'all' }, { map: [] }]);
  const count = random.chance(0.1) ? 30 + random.below(70) : 1 + random.below(6);
  return {
    list: Array.from({ length: count }, () =>
      shouldInjectFault(context, 0.2) ? generateBadValue(context) : generateRule(context),
    ),
  };
}

function generateRule(context: GeneratorContext): DocumentTree {
  const { random } = context;
  const entries: [string, DocumentTree][] = [
    ['level', { text: pickMaybeInvalid(context, random.pick(rulePatterns.levels), rulePatterns.badLevels) }],
  ];
  const add = (probability: number, key: string, generate: () => DocumentTree) => {
    if (random.chance(probability)) entries.push([key, generate()]);
  };
  add(0.3, 'users', () => generateStrings(context, sampleValues.users));
  add(0.3, 'userGroups', () => generateStrings(context, sampleValues.groups));
  add(0.4, 'verbs', () => generateStrings(context, sampleValues.verbs));
  add(0.2, 'omitStages', () => generateStages(context));
  add(0.2, 'omitManagedFields', () => generateFlag(context));
  const kind = random.below(3);
  if (kind === 0 || shouldInjectFault(context)) {
    const urls = shouldInjectFault(context) ? rulePatterns.badUrls : rulePatterns.urls;
    entries.push(['nonResourceURLs', generateStrings(context, urls)]);
  }
  if (kind === 1) {
    entries.push(['resources', generateResources(context)]);
    add(0.4, 'namespaces', () => generateStrings(context, sampleValues.namespaces));
  }
  add(shouldInjectFault(context) ? 0.5 : 0, 'namespaces', () =>
    generateStrings(context, sampleValues.namespaces),
  );
  return injectBadKeys(context, shuffle(entries, random));
}

function generateResources(context: GeneratorContext): DocumentTree {
  const { random } = context;
  const entry = (): DocumentTree => {
    const entries: [string, DocumentTree][] = [];
    if (random.chance(0.9))
      entries.push([
        'group',
        { text: pickMaybeInvalid(context, random.pick(sampleValues.apiGroups), rulePatterns.badGroups) },
      ]);
    const resources = generateStrings(context, rulePatterns.resources);
    if (random.chance(0.8)) entries.push(['resources', resources]);
    const isNamed = 'list' in resources && resources.list.length > 0 && entries.at(-1)?.[0] === 'resources';
    if (random.chance(isNamed ? 0.3 : 0) || shouldInjectFault(context))
      entries.push(['resourceNames', generateStrings(context, sampleValues.names)]);
    return injectBadKeys(context, entries);
  };
  return { list: Array.from({ length: random.below(4) }, entry) };
}

function generateStrings(context: GeneratorContext, list: readonly string[]): DocumentTree {
  if (shouldInjectFault(context)) return generateBadValue(context);
  const strings = context.random
    .pickSome(list, 3)
    .map((text): DocumentTree => (shouldInjectFault(context) ? generateBadValue(context) : { text }));
  return { list: strings };
}

function generateStages(context: GeneratorContext): DocumentTree {
  return generateStrings(context, shouldInjectFault(context) ? rulePatterns.badStages : rulePatterns.stages);
}

function generateFlag(context: GeneratorContext): DocumentTree {
  return shouldInjectFault(context)
    ? generateBadValue(context)
    : { literal: context.random.pick(['true', 'false']) };
}

function generateMetadata(context: GeneratorContext): DocumentTree {
  const labels: [string, DocumentTree][] = ['a', 'b', 'yes'].map((key) => [
    key,
    shouldInjectFault(context, 2) ? generateBadValue(context) : { text: key },
  ]);
  const times = [
    '2024-02-29T12:00:00Z',
    '2023-02-29T12:00:00Z',
    'today',
    '2024-01-01T00:00:00.5+01:00',
    '2024-01-01',
  ];
  return injectBadKeys(context, [
    ['name', { text: 'audit' }],
    ['labels', injectBadKeys(context, labels)],
    [
      'generation',
      shouldInjectFault(context, 3)
        ? generateBadValue(context)
        : { literal: context.random.pick(['1', '-5', '9223372036854775807']) },
    ],
    ['creationTimestamp', { text: pickMaybeInvalid(context, '2024-01-01T00:00:00Z', times) }],
    ['finalizers', generateStrings(context, sampleValues.names)],
    [
      'ownerReferences',
      {
        list: [
          injectBadKeys(context, [
            ['controller', generateFlag(context)],
            ['uid', { text: 'u' }],
          ]),
        ],
      },
    ],
  ]);
}

/** Occasionally adds an unknown, duplicate or misplaced key. */
function injectBadKeys(context: GeneratorContext, entries: [string, DocumentTree][]): DocumentTree {
  const { random } = context;
  const result = [...entries];
  const insert = (entry: [string, DocumentTree]) => result.splice(random.below(result.length + 1), 0, entry);
  if (shouldInjectFault(context)) insert([random.pick(UNKNOWN_KEYS), generateBadValue(context)]);
  if (shouldInjectFault(context) && entries.length > 0)
    insert([random.pick(entries)[0], generateBadValue(context)]);
  if (shouldInjectFault(context) && entries.length > 1)
    insert([random.pick(entries)[0], random.pick(entries)[1]]);
  if (shouldInjectFault(context) && entries.length > 0) insert(random.pick(entries));
  return { map: result };
}

function generateBadValue({ random, yaml }: GeneratorContext): DocumentTree {
  const literals = yaml ? [...LITERALS, ...YAML_LITERALS, ...YAML_LITERALS, ...YAML_BAD] : LITERALS;
  const inner = { map: [['level', { text: 'None' }]] } as DocumentTree;
  return random.pick<DocumentTree>([
    { literal: random.pick(literals) },
    { literal: random.pick(literals) },
    { list: [inner] },
    inner,
    { text: 'x' },
  ]);
}

function pickMaybeInvalid(
  { random, faultRate }: GeneratorContext,
  valid: string,
  invalid: readonly string[],
): string {
  return random.chance(faultRate) ? random.pick(invalid) : valid;
}

function shouldInjectFault({ random, faultRate }: GeneratorContext, factor = 1): boolean {
  return random.chance(Math.min(0.5, faultRate * factor));
}

function shuffle<T>(list: T[], random: Random): T[] {
  return list
    .map((item) => [random.below(1000), item] as const)
    .sort(([a], [b]) => a - b)
    .map(([, item]) => item);
}

/** Adds YAML anchors to the first rules, and further rules that alias or merge them. */
function addAnchors(text: string, random: Random): string {
  if (!random.chance(0.15)) return text;
  const lines = text.split('\n');
  const rules = lines.flatMap((line, index) => (/^ *- level: /u.test(line) ? [index] : []));
  const anchoredRules = rules.slice(0, 1 + random.below(3));
  for (const index of anchoredRules) {
    lines[index] = (lines[index] ?? '').replace(
      /^( *)- level: /u,
      (_, pad: string) => `${pad}- &r${index}\n${pad}  level: `,
    );
  }
  for (const index of rules.slice(anchoredRules.length)) {
    if (random.chance(0.5)) continue;
    const target = random.pick(anchoredRules);
    const merged = random.pick([
      `*r${target}`,
      `[*r${target}, {verbs: [get]}]`,
      `[{level: None}, *r${target}]`,
      '{users: []}',
    ]);
    lines[index] = (lines[index] ?? '').replace(/^( *)- /u, (_, pad: string) =>
      random.pick([
        `${pad}- *r${target}\n${pad}- `,
        `${pad}- <<: ${merged}\n${pad}  `,
        `${pad}- "<<": 1\n${pad}  `,
      ]),
    );
  }
  return lines.join('\n');
}

/**
 * Corrupts a document by truncating it, removing a line or adding a character. Only JSON gets the extra character,
 * because parsers disagree about badly broken YAML.
 */
function corrupt(text: string, yaml: boolean, random: Random): string {
  const offset = random.below(text.length);
  const kind = random.below(yaml ? 2 : 3);
  if (kind === 0) return text.slice(0, offset);
  if (kind === 1)
    return text
      .split('\n')
      .toSpliced(random.below(text.split('\n').length), 1)
      .join('\n');
  return `${text.slice(0, offset)}${random.pick(['{', ']', '"', ',', '\0', 'ä'])}${text.slice(offset)}`;
}

export function generateRequest(random: Random): AuditAttributes {
  const isResource = random.chance(0.7);
  const user = random.chance(0.05)
    ? undefined
    : { name: random.pick(sampleValues.users), groups: random.pickSome(sampleValues.groups, 3) };
  const pickIfResource = (list: readonly string[]) => (isResource ? random.pick(list) : '');
  return {
    user,
    verb: random.pick(sampleValues.verbs),
    isResource,
    apiGroup: pickIfResource(sampleValues.apiGroups),
    resource: pickIfResource(sampleValues.resources),
    subresource: pickIfResource(sampleValues.subresources),
    namespace: pickIfResource(sampleValues.namespaces),
    name: pickIfResource(sampleValues.names),
    path: random.pick(sampleValues.paths),
  };
}
