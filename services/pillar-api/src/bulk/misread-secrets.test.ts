import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { openEstate } from '../../test/rule-estate.ts';

test('an import refuses a secret that YAML would truncate or respell, and nothing else', async (t) => {
  const { importStream } = await openEstate(t, []);
  const findProblems = async (fields: string, name = 'db') => {
    const text = `- kind: pillar\n  tgt_type: root # note\n  name: ${name}\n  ${fields}\n`;
    const { problems } = await importStream(Readable.from([Buffer.from(text)]), {
      format: 'yaml',
      dryRun: true,
    });
    return problems.map(({ detail }) => detail).join();
  };
  for (const [fields = '', name] of [
    ['value: ab #Xy12\n  is_secret: true'],
    ['value: {pin: 0012_345}\n  is_secret: true'],
    ['outline: !secret #Xy12'],
    ['outline: {outline: !secret &Xy12 cd}'],
    ['value: ab #Xy12', 'colonnade_secret/db'],
  ]) {
    const problems = await findProblems(fields, name);
    assert.match(problems, /^line 4: .*quote it/u, fields);
    assert.doesNotMatch(problems, /Xy12|345/u);
  }
  for (const fields of [
    'value: no # note',
    'value: "ab #cd" # note\n  is_secret: yes # note',
    'outline: {mode: 0644, pin: !secret 0012}\n  hidden: no',
  ])
    assert.equal(await findProblems(fields), '', fields);
  const recipe = 'outline: !generate\n    type: password # note';
  assert.doesNotMatch(await findProblems(recipe, 'colonnade_secret/db'), /quote it/u);
});
