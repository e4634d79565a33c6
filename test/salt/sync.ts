import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Salt } from '@colonnade/test-support/salt';

/**
 * Checks that routine syncs and cache clears do not remove the installed modules, which would leave Salt running with
 * an empty pillar.
 */
export async function checkSync(scenario: Salt, checkPillar: () => Promise<void>): Promise<void> {
  for (const args of [['saltutil.sync_all'], ['cache.clear_all', `tgt=${scenario.minion}`]]) {
    const { code, text } = await scenario.saltRun(...args);
    assert.equal(code, 0, text);
  }
  for (const call of ['saltutil.sync_all', 'saltutil.clear_cache']) await scenario.salt(call);
  await scenario.restartMaster({ library: true });
  await checkPillar();
}

/** Like `checkSync`, but for a masterless minion with the module installed the same way as on the scenario's master. */
export async function checkSyncWithoutMaster({ dir, minion, moduleFile, saltCall }: Salt): Promise<void> {
  const { ext_pillar, file_roots, module_dirs } = JSON.parse(
    await readFile(path.join(dir, 'etc', 'master'), 'utf8'),
  );
  const home = path.join(dir, 'alone');
  const config = {
    root_dir: home,
    id: minion,
    file_client: 'local',
    enable_fqdns_grains: false,
    ext_pillar,
    file_roots,
    module_dirs,
    // The README requires this for a single-file install.
    ...(moduleFile.includes('extmods') ? { extension_modules: path.join(home, 'extmods') } : {}),
  };
  await mkdir(home);
  await writeFile(path.join(home, 'minion'), JSON.stringify(config));
  for (const call of ['saltutil.sync_all', 'saltutil.clear_cache']) {
    const { code, text } = await saltCall('-c', home, call);
    assert.equal(code, 0, text);
  }
  const { value, text } = await saltCall('-c', home, 'pillar.keys', 'colonnade');
  assert.deepEqual(value, { local: ['bridge', 'clock', 'collections', 'master'] }, text);
}
