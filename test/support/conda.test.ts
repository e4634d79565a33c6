import assert from 'node:assert/strict';
import { it } from 'node:test';
import { installFromConda } from './conda.ts';
import { tempDir } from './temp.ts';

it('explains how to get micromamba when it is missing', async () => {
  await using dir = await tempDir('conda');
  const env = { PATH: dir.path, COLONNADE_CACHE: dir.path };
  await assert.rejects(installFromConda('kubernetes', env), {
    message: /^Install micromamba, which gets kubernetes-server=[\d.]+ .* from conda-forge: https:\S+$/u,
  });
});
