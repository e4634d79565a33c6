// Tests how `apply` plans an upgrade, and the steps that it names.
import assert from 'node:assert/strict';
import { chmod } from 'node:fs/promises';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { PREVIOUS_RELEASE } from '@colonnade/contracts/handover';
import { VERSION } from '@colonnade/service-kit/version';
import { tempDir } from '@colonnade/test-support/temp';
import type { HostRecord } from '../src/history/host-records.ts';
import { openInstallation } from '../src/installation.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { findNewlyGatedMasters } from '../src/upgrade/gated-masters.ts';
import { assertNoDowngrade, planUpgrade, warnAboutUninstalledData } from '../src/upgrade/plan.ts';
import { listUpgradeSteps } from '../src/upgrade-steps.ts';

const COMPOSE = { image: 'colonnade:mine' };

const appliedBy = (version: string, changes: Partial<HostRecord> = {}): HostRecord => ({
  host: 'a.example',
  hasData: true,
  hasServices: true,
  versions: [version],
  revisions: [{ id: 'a', serial: 1, version, applied_at: '', applied_from: '', inputs: {} }],
  restore: undefined,
  ...changes,
});
const UNINSTALLED = { hasServices: false, versions: [] };

async function openSite(t: TestContext, config: object = {}) {
  const dir = await tempDir('upgrade');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writePrivateFile(file, JSON.stringify({ hosts: ['a.example'], ...config }));
  const site = openInstallation(file, {
    version: VERSION,
    signal: t.signal,
    print() {},
    createSecrets: false,
  });
  const plan = (record: HostRecord, evidence: Partial<Parameters<typeof planUpgrade>[1]> = {}) =>
    planUpgrade(site, { records: [record], installed: [], replaced: [], running: [], ...evidence });
  const listSteps = (record: HostRecord) =>
    listUpgradeSteps(site, { upgrade: plan(record) })
      .map(({ when, text }) => `${when}: ${text}`)
      .join('\n');
  return { site, plan, listSteps };
}

test('a first installation, a second apply and a host that missed the upgrade are no upgrade', async (t) => {
  for (const config of [{}, COMPOSE]) {
    const { listSteps } = await openSite(t, config);
    assert.equal(listSteps(appliedBy(VERSION, { ...UNINSTALLED, hasData: false, revisions: [] })), '');
    assert.equal(listSteps(appliedBy(VERSION)), '');
    assert.equal(listSteps(appliedBy(VERSION, { versions: [VERSION, PREVIOUS_RELEASE] })), '');
  }
});

test('only the previous release keeps running during an upgrade', async (t) => {
  const { listSteps } = await openSite(t);
  const steps = listSteps(appliedBy(PREVIOUS_RELEASE));
  assert.match(steps, /^During: "apply" first takes a backup.*\nDuring: Salt keeps getting pillars/u);
  assert.match(steps, /^After: If you keep the estate in git, run "colonnade plan"/mu);
  assert.match(steps, /^After: Move \S+\/before-\S+ away from "secrets"/mu);
  assert.match(listSteps(appliedBy('0.5.0')), /^Before: .*have 0\.5\.0.*CHANGELOG\.md.*All services stop/su);
});

test('containers tell their release on the bus, and an unknown one counts as old', async (t) => {
  const { plan, listSteps } = await openSite(t, {
    ...COMPOSE,
    images: { redis: 'mirror.example/redis:7.4' },
  });
  const running = [{ name: 'pillar-api', version: PREVIOUS_RELEASE }];
  assert.equal(plan(appliedBy(VERSION), { running })?.from, PREVIOUS_RELEASE);
  const steps = listSteps(appliedBy(VERSION, { versions: [], revisions: [] }));
  assert.match(steps, /If you mirror images.* haproxy:.*All services stop/su);
  assert.doesNotMatch(steps, /redis|mongo/u);
});

test('an interrupted upgrade keeps its backup, even once every unit has the new release', async (t) => {
  const { plan } = await openSite(t);
  const upgrade = { from: PREVIOUS_RELEASE, to: VERSION, backup: { dir: '/first', machine: 'laptop' } };
  for (const versions of [[PREVIOUS_RELEASE], [PREVIOUS_RELEASE, VERSION], [VERSION]])
    assert.deepEqual(plan(appliedBy(VERSION, { versions, upgrade })), {
      ...upgrade,
      isResumed: true,
      stopsServices: false,
    });
  const earlierMark = { ...upgrade, to: PREVIOUS_RELEASE };
  assert.equal(plan(appliedBy(PREVIOUS_RELEASE, { upgrade: earlierMark }))?.isResumed, false);
});

test('an upgrade refuses a new root key, and services that it cannot restart', async (t) => {
  const { site, plan } = await openSite(t);
  const record = appliedBy(PREVIOUS_RELEASE);
  assert.throws(() => plan(record, { replaced: ['root-key'] }), /cannot change the root key too/u);
  assert.equal(plan(appliedBy(VERSION), { replaced: ['root-key'] }), undefined);
  site.missing.set('c.example', 'timed out');
  const installed = [{ part: 'pillar-api' as const, host: 'a.example', files: {}, started: '' }];
  const api = { name: 'pillar-api', version: PREVIOUS_RELEASE };
  assert.equal(plan(record, { installed, running: [api] })?.from, PREVIOUS_RELEASE);
  assert.throws(() => plan(record, { installed, running: [api, api] }), /still run on c\.example/u);
});

test('an upgrade refuses to replace a protected root key', async (t) => {
  const { site } = await openSite(t, { root_key: { recovery: [`age1${'q'.repeat(58)}`], tpm: true } });
  const evidence = { records: [appliedBy(PREVIOUS_RELEASE)], installed: [], replaced: [], running: [] };
  const plan = () => planUpgrade({ ...site, recoveryKey: 'recovery.txt' }, evidence);
  writePrivateFile(site.secrets.path('old-root-key.age'), '');
  assert.throws(plan, /cannot change the root key too/u);
  writePrivateFile(site.secrets.path('root-key.age'), '');
  assert.equal(plan()?.from, PREVIOUS_RELEASE);
});

test('a newer release is refused, and the backup is named as the way back', async (t) => {
  for (const config of [{}, COMPOSE]) {
    const { site } = await openSite(t, config);
    for (const changes of [{}, UNINSTALLED])
      assert.throws(
        () => assertNoDowngrade(site, [appliedBy('10.0.0', changes)]),
        /nothing was changed: the hosts have version 10\.0\.0.*backup restore DIR --replace/u,
      );
    assertNoDowngrade(site, [appliedBy(`${VERSION}-rc.1`)]);
  }
});

test('the data of an uninstalled release gets a warning that there is no backup', async (t) => {
  const { site } = await openSite(t);
  const countEffects = (record: HostRecord) => warnAboutUninstalledData(site, [record]).length;
  assert.equal(countEffects(appliedBy(PREVIOUS_RELEASE, UNINSTALLED)), 1);
  assert.equal(countEffects(appliedBy(VERSION, UNINSTALLED)), 0);
  assert.equal(countEffects(appliedBy(PREVIOUS_RELEASE)), 0);
});

test('the masters that a node-ready hook will bind are named', async (t) => {
  const { site, plan } = await openSite(t);
  const masters = [{ id: 'east' }, { id: 'gated', serve: 'generation' }, { id: 'west' }];
  const listSteps = async (fetchMasters = async () => masters) =>
    listUpgradeSteps(site, {
      upgrade: plan(appliedBy(PREVIOUS_RELEASE)),
      gatedMasters: await findNewlyGatedMasters(site, [], fetchMasters),
    })
      .map(({ text }) => text)
      .join('\n');
  const addHook = async (name: string, mode = 0o755, text = '#!/bin/sh\n') => {
    const file = path.join(site.dir, 'hooks.d', 'policy-generation-node-ready', name);
    writePrivateFile(file, text);
    await chmod(file, mode);
  };
  await addHook('10-example.disabled');
  await addHook('11-example.disabled', 0o644);
  await addHook('README.md', 0o644, '# Hooks\n');
  assert.doesNotMatch(await listSteps(), /node-ready/u);
  await addHook('20-check', 0o644);
  assert.match(await listSteps(), /the minions of east, west .*isn't executable/u);
  await addHook('20-check');
  assert.match(await listSteps(), /the minions of east, west will get only .*--serve live/u);
  assert.match(await listSteps(() => Promise.reject(new Error('down'))), /the minions of every master/u);
});

test('the masters are named for their new module', async (t) => {
  const { site, listSteps } = await openSite(t);
  writePrivateFile(site.secrets.path('masters/east/users.acl'), '');
  assert.match(listSteps(appliedBy(PREVIOUS_RELEASE)), /^After: .*Salt module on east\. .*master module/mu);
});
