import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { compareVersions } from '../../packages/contracts/src/text/versions.ts';
import { tempDir } from '../../test/support/temp.ts';
import { NODE_PACKAGES, type NodePackage } from '../bootstrap/node-packages.mjs';

/** Returns a warning for each pinned Node.js that has a newer release in its major version, or that couldn't be checked. */
export async function checkNodePins(
  pins: Record<string, NodePackage> = NODE_PACKAGES,
  env: NodeJS.ProcessEnv = process.env,
): Promise<string[]> {
  const check = async ([platform, { name, version }]: [string, NodePackage]) => {
    const versions = await listVersions(name, env).catch((): string[] => []);
    if (!versions.includes(version))
      return `could not find out whether Node.js ${version} is the newest for ${platform}. Try: npm view ${name} versions`;
    const sameMajor = new RegExp(`^${Number.parseInt(version, 10)}\\.\\d+\\.\\d+$`, 'u');
    const newest = versions
      .filter((candidate) => sameMajor.test(candidate))
      .sort(compareVersions)
      .at(-1);
    if (newest === version) return [];
    return `Node.js ${newest} is available for ${platform}, but scripts/bootstrap/node-packages.mjs pins ${version}. Get its checksum with: npm view ${name}@${newest} dist.integrity`;
  };
  return (await Promise.all(Object.entries(pins).map(check))).flat();
}

async function listVersions(name: string, env: NodeJS.ProcessEnv): Promise<string[]> {
  // Use an empty cache, because npm answers from its cache when the registry is unreachable.
  await using cache = await tempDir('npm');
  const flags = ['--json', '--fetch-retries=0', '--no-update-notifier', `--cache=${cache.path}`];
  const { stdout } = await promisify(execFile)('npm', ['view', name, 'versions', ...flags], {
    env,
    timeout: 120_000,
  });
  return [JSON.parse(stdout)].flat();
}
