import { cp } from 'node:fs/promises';
import path from 'node:path';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import type { BenchFigure } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { setUpSaltMaster } from '../support/salt-master.ts';

const tree = path.join(import.meta.dirname, '..', '..', 'salt', 'estate');

export const saltExportFigure: BenchFigure = {
  name: 'salt-export',
  about: 'salt-run colonnade.export: render, import and compare every minion',
  async measure({ large }) {
    const count = large ? 5000 : 30;
    await using world = await startTestStack();
    await using folder = await tempDir('export');
    await cp(tree, folder.path, { recursive: true });
    const minions = Array.from({ length: count }, (_, i) => [
      `${['web', 'db', 'mail'][i % 3]}-${i}`,
      { os_family: ['Debian', 'RedHat'][i % 2], site: i % 5 ? 'lan' : 'dmz' },
    ]);
    const master = await setUpSaltMaster(world.stack, await world.addMaster('m1'), {
      dir: folder.path,
      minions: Object.fromEntries(minions),
      grains: ['site'],
      config: { nodegroups: { databases: 'db-*' } },
    });
    const startedMs = performance.now();
    await master.exportPillars();
    const ours = computeSpread([(performance.now() - startedMs) / 1000]);
    return [{ what: `move ${count} minions from Salt`, unit: 's', better: 'lower', ours }];
  },
};
