import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { findVersionCopies, replaceVersion } from './version-copies.ts';

test('examples follow the version, while statements about a release keep theirs', () => {
  const page = (version: string) => `npm install ./colonnade-${version}.tgz
$ colonnade --version
${version}
pillar-api     ${version}, since today
pillar-api 0.1.0 was measured at version 0.1.0.`;
  assert.equal(replaceVersion(page('0.1.0'), '1.0.0-rc.1'), page('1.0.0-rc.1'));
  assert.equal(replaceVersion(page('1.0.0-rc.1'), '1.0.0'), page('1.0.0'));
});

test('the Salt package and the Kubernetes manifests follow the version', () => {
  const copies = findVersionCopies(path.dirname(import.meta.dirname), '98.7.6');
  for (const file of [
    'infra/salt/pyproject.toml',
    'infra/salt/colonnade_salt/lib/setup_checks.py',
    'infra/kubernetes/tls-rotator/deployment.yaml',
    'infra/kubernetes/tls-rotator/kustomization.yaml',
  ])
    assert.match(copies[file]?.() ?? '', /98\.7\.6/u, file);
});
