import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findMarkerTags } from './yaml-tags.ts';

test('a tag counts only where YAML would read it', () => {
  const cases: [text: string, ...tags: string[]][] = [
    ['p: !secret abc\nport: 1\n', '!secret'],
    ['!ref db:host', '!ref'],
    ['- !secret-ref a\n- [!!binary AA==]', '!secret-ref', '!!binary'],
    ['{% if a %}\np: &p !secret abc\r\n# q: !ref a\nr: "s: !text t"\n{% endif %}', '!secret'],
    ['keep it !secret, please'],
    ['a: "!secret b" # c: !secret d'],
    ['a: |\n  b: !secret c\nd: 18446744073709551615'],
    ['a: !secretary b'],
  ];
  for (const [text, ...tags] of cases) assert.deepEqual(findMarkerTags(text), tags, text);
});
