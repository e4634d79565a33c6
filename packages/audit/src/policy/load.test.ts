import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { loadPolicy } from './load.ts';

const head = 'apiVersion: audit.k8s.io/v1\nkind: Policy\n';
const load = (text: string, strict = false) => loadPolicy(text, { strict });

function getLoadError(text: string): string {
  try {
    load(text);
  } catch (error) {
    assert.ok(error instanceof ColonnadeError && error.code === 'misconfigured', String(error));
    return error.message;
  }
  throw new Error(`accepted: ${text}`);
}

describe('an invalid policy is rejected with the location of the error', () => {
  const buildRuleYaml = (fields: string) => `${head}rules:\n- level: Metadata\n  ${fields}\n`;
  const cases: readonly (readonly [what: string, text: string, place: RegExp])[] = [
    ['no rules', `${head}rules: []`, /^rules: /u],
    ['no rules at all', head, /^rules: /u],
    ['an empty file', '', /^the policy: /u],
    ['a list', '- level: None', /^the policy: /u],
    ['no apiVersion', 'kind: Policy\nrules: [{level: None}]', /^apiVersion: /u],
    ['the wrong apiVersion', 'apiVersion: audit.k8s.io/v2\nrules: [{level: None}]', /^apiVersion: /u],
    ['the wrong kind', 'apiVersion: audit.k8s.io/v1\nkind: Event\nrules: [{level: None}]', /^kind: /u],
    ['a rule without a level', `${head}rules: [{users: [a]}]`, /^rules\[0\]\.level: /u],
    ['an invalid level', `${head}rules: [{level: None}, {level: none}]`, /^rules\[1\]\.level: /u],
    [
      'an invalid stage in a rule',
      buildRuleYaml('omitStages: [Panic, Begin]'),
      /^rules\[0\]\.omitStages\[1\]: /u,
    ],
    ['an invalid policy-wide stage', `${head}omitStages: [x]\nrules: [{level: None}]`, /^omitStages\[0\]: /u],
    [
      'a group with a version',
      buildRuleYaml('resources: [{}, {group: apps/v1}]'),
      /^rules\[0\]\.resources\[1\]\.group: /u,
    ],
    [
      'names without resources',
      buildRuleYaml('resources: [{resourceNames: [a]}]'),
      /^rules\[0\]\.resources\[0\]\.resourceNames: /u,
    ],
    ['a relative URL', buildRuleYaml('nonResourceURLs: [api]'), /^rules\[0\]\.nonResourceURLs\[0\]: /u],
    [
      'a wildcard in the middle of a URL',
      buildRuleYaml('nonResourceURLs: ["/a*b"]'),
      /^rules\[0\]\.nonResourceURLs\[0\]: /u,
    ],
    [
      'URLs and namespaces',
      buildRuleYaml('namespaces: [a]\n  nonResourceURLs: ["/a"]'),
      /^rules\[0\]\.nonResourceURLs: /u,
    ],
    ['a number as a user', buildRuleYaml('users: [1]'), /^rules\[0\]\.users\[0\]: /u],
    ['yes as a user, which YAML reads as true', buildRuleYaml('users: [yes]'), /^rules\[0\]\.users\[0\]: /u],
    ['a string instead of a list', buildRuleYaml('verbs: get'), /^rules\[0\]\.verbs: /u],
    ['broken YAML', `${head}rules: [`, /^line 3 column \d+: /u],
    ['broken JSON', '{"apiVersion": }', /^line 1 column 16: /u],
    ['a tab as indentation', `${head}rules:\n\t- level: None`, /^line 4 column \d+: /u],
    ['a Markdown fence', `\`\`\`yaml\n${buildRuleYaml('')}\`\`\`\n`, /^line 1 .*a Markdown fence/u],
    [
      'a no-break space',
      buildRuleYaml('verbs:\u00a0[get]\n  users: [a]'),
      /^line 5 column 9: .*a no-break space/u,
    ],
    ['an unclosed quote', `${head}rules:\n- level: "None\n\n    x\n`, /^line 4 column 10: .*not closed/u],
    ['a control character', `${head}rules: [{level: "\u0000"}]`, /^line 3: /u],
  ];
  for (const [title, text, location] of cases) test(title, () => assert.match(getLoadError(text), location));

  test('reports all errors at once', () => {
    const message = getLoadError(
      `${head}rules:\n- level: x\n  omitStages: [begin]\n- nonResourceURLs: [z]\n`,
    );
    const locations = message.split('; ').map((problem) => problem.split(': ')[0]);
    assert.deepEqual(locations, [
      'rules[0].level',
      'rules[0].omitStages[0]',
      'rules[1].level',
      'rules[1].nonResourceURLs[0]',
    ]);
  });

  test('invalid UTF-8, an oversized file and excessive nesting', () => {
    assert.throws(() => loadPolicy(Buffer.from([0x61, 0xff]), { strict: false }), { code: 'misconfigured' });
    assert.throws(() => load(`#${' '.repeat(5_000_000)}`), { code: 'misconfigured' });
    const deep = `${head}x: ${'['.repeat(2000)}${']'.repeat(2000)}\nrules: [{level: None}]`;
    assert.throws(() => load(deep), { code: 'misconfigured' });
  });

  test('aliases that expand exponentially', () => {
    const levels = Array.from(
      { length: 12 },
      (_, i) => `a${i}: &a${i} [${Array(9).fill(i ? `*a${i - 1}` : 'x')}]`,
    );
    assert.match(getLoadError(`${levels.join('\n')}\n${head}rules: [{level: None}]`), /aliases/u);
    assert.match(getLoadError(`${head}rules: &r [*r]`), /contains itself|unknown anchor/u);
  });
});

describe('a questionable policy is accepted with a warning, but rejected in strict mode', () => {
  const cases: readonly (readonly [what: string, text: string, warnings: readonly string[]])[] = [
    [
      'unknown fields',
      `${head}x: 1\nrules: [{level: None, levle: None}]`,
      ['unknown field "rules[0].levle"', 'unknown field "x"'],
    ],
    [
      'a name in another case',
      `${head}rules: [{level: None, Users: [a]}]`,
      ['unknown field "rules[0].Users"'],
    ],
    [
      'a key twice in YAML',
      `${head}rules:\n- level: None\n  level: Request\n`,
      ['yaml: unmarshal errors:\n  line 5: key "level" already set in map'],
    ],
    [
      'a key twice in JSON',
      '{"apiVersion":"audit.k8s.io/v1","rules":[{"level":"None","level":"Request"}]}',
      ['duplicate field "rules[0].level"'],
    ],
    [
      'v1beta1',
      'apiVersion: audit.k8s.io/v1beta1\nkind: Policy\nrules:\n- level: Request',
      ['apiVersion audit.k8s.io/v1beta1 is outdated and is read as audit.k8s.io/v1'],
    ],
    [
      'a second document',
      `${head}rules: [{level: Request}]\n---\nrules: []`,
      ['only the first YAML document is read'],
    ],
  ];
  for (const [title, text, warnings] of cases) {
    test(title, () => {
      assert.deepEqual(load(text).warnings, warnings);
      assert.throws(() => load(text, true), { code: 'misconfigured', message: /strict mode/u });
    });
  }

  test('the last duplicate key wins in YAML, but in JSON the second list is decoded into the first', () => {
    const yaml = `${head}rules: [{level: None, users: [a]}]\nrules: [{level: Request}]`;
    assert.deepEqual(load(yaml).policy.rules[0]?.users, []);
    const json =
      '{"apiVersion":"audit.k8s.io/v1","rules":[{"level":"None","users":["a"]}],"rules":[{"level":"Request"}]}';
    const [rule, ...others] = load(json).policy.rules;
    assert.deepEqual([rule?.level, rule?.users, others.length], ['Request', ['a'], 0]);
  });
});

test('JSON and YAML give the same policy, even with a missing kind, anchors and merge keys', () => {
  const texts = [
    '{"apiVersion":"audit.k8s.io/v1","rules":[{"level":"Request","users":["a"]},{"level":"Request","users":["b"]}]}',
    'apiVersion: audit.k8s.io/v1\nrules:\n- &r {level: Request, users: [a]}\n- <<: *r\n  users: [b]\n',
  ];
  const [first, second] = texts.map((text) => load(text).policy);
  assert.deepEqual(first, second);
});
