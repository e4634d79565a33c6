// Extra Salt hosts for the scenario's logical master, as in a failover group. Each one only compiles a pillar.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { compilePillar } from '@colonnade/test-support/compile-pillar';
import { LAST_RELEASE, unpackRelease } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { MINION, type SaltScenario, SECRET } from './scenario.ts';

async function compileOn(scenario: SaltScenario, id: string, release: string) {
  const config = JSON.parse(await readFile(path.join(scenario.dir, 'etc', 'master'), 'utf8'));
  const colonnade = { ...config.ext_pillar[0].colonnade, budget_ms: 10_000 };
  const module_dirs = [path.join(release, 'infra/salt/colonnade_salt')];
  return await compilePillar(
    path.join(scenario.dir, id),
    { id, module_dirs, ext_pillar: [{ colonnade }] },
    MINION,
  );
}

/**
 * Both hosts share a token and a `bridge_key`, but each negotiates its own session keys. One runs the last release's
 * module.
 */
export async function checkTwoSealedHosts(scenario: SaltScenario): Promise<void> {
  const releases = { first: REPO_ROOT, second: await unpackRelease(LAST_RELEASE) };
  const compiled = Object.entries(releases).map(([id, release]) => compileOn(scenario, id, release));
  for (const pillar of await Promise.all(compiled))
    assert.equal(pillar.db_password, SECRET, String(pillar._errors));
}
