// Extra Salt hosts for the scenario's logical master, as in a failover group. Each one only compiles a pillar.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { compilePillar } from '@colonnade/test-support/compile-pillar';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { LAST_RELEASE, RELEASES, unpackRelease } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { MINION, type SaltScenario, SECRET } from './scenario.ts';

type Host = { id: string; release?: string; isSealed: boolean };

async function compileOn(scenario: SaltScenario, { id, release = REPO_ROOT, isSealed }: Host) {
  const config = JSON.parse(await readFile(path.join(scenario.dir, 'etc', 'master'), 'utf8'));
  const { bridge_key, ...options } = config.ext_pillar[0].colonnade;
  const colonnade = { ...options, budget_ms: 10_000, ...(isSealed && { bridge_key }) };
  const module_dirs = [path.join(release, 'infra/salt/colonnade_salt')];
  return await compilePillar(
    path.join(scenario.dir, id),
    { id, module_dirs, ext_pillar: [{ colonnade }] },
    MINION,
  );
}

/**
 * Both hosts share a token and a `bridge_key`, but each negotiates its own session keys. One runs the last release's
 * module, and the soak run adds hosts with 0.5's and 0.4's.
 */
export async function checkTwoSealedHosts(scenario: SaltScenario): Promise<void> {
  const releases = {
    first: REPO_ROOT,
    second: await unpackRelease(LAST_RELEASE),
    ...(isSoakTest && {
      third: await unpackRelease(RELEASES['0.5']),
      fourth: await unpackRelease(RELEASES['0.4']),
    }),
  };
  const compiled = Object.entries(releases).map(([id, release]) =>
    compileOn(scenario, { id, release, isSealed: true }),
  );
  for (const pillar of await Promise.all(compiled))
    assert.equal(pillar.db_password, SECRET, String(pillar._errors));
}

/**
 * Checks that release 0.2's module still works when the mergers have a key, and never silently ignores `bridge_key`.
 */
export async function checkOldModule(scenario: SaltScenario): Promise<void> {
  const release = await unpackRelease(RELEASES['0.2']);
  const plain = await compileOn(scenario, { id: 'old', release, isSealed: false });
  assert.equal(plain.db_password, SECRET, String(plain._errors));
  const sealed = await compileOn(scenario, { id: 'old', release, isSealed: true });
  assert.match(String(sealed._errors), /COLONNADE_MISCONFIGURED/u);
}
