// Tests how apply and backups behave when services move or a host is missing.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import {
  describeMissingFolders,
  listFoldersToRestore,
  listFoldersToSave,
  type StateFolder,
} from '../src/backup/folders.ts';
import type { BackupManifest } from '../src/backup/manifest.ts';
import { renderScrapeConfig } from '../src/client-configs.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { assertAuditLogHostsNotSwapped } from '../src/hosts/audit-roles.ts';
import { adviseOnMismatchedHooks } from '../src/hosts/hooks.ts';
import { computeDesiredInstanceState } from '../src/hosts/install.ts';
import type { InstalledInstance } from '../src/hosts/installed.ts';
import { listPlacementRisks } from '../src/hosts/placement-risks.ts';
import { getReachableApiUrl } from '../src/hosts/unreachable-hosts.ts';
import {
  getInstanceName,
  type Installation,
  listInstances,
  listPartsOnHost,
  openInstallation,
} from '../src/installation.ts';
import { addMaster } from '../src/masters.ts';
import type { Service } from '../src/parts.ts';
import { assertMoveTargetsReachable, buildConfirmationPrompt, type DeploymentPlan } from '../src/plan.ts';
import { recordProduction } from '../src/rehearsal.ts';
import { buildManifestGroups } from '../src/runtimes/kubernetes/files.ts';
import { findApiUrl } from '../src/servers/http.ts';
import { computeDigest, type FileMap } from '../src/text.ts';

const skip = skipWithoutPrograms('openssl');

const THREE_HOSTS = 'hosts: [a, b, c]\n';

async function createSite(t: TestContext, text: string, ...missing: string[]): Promise<Installation> {
  const dir = await tempDir('placement');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, text);
  const site = openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  return { ...site, missing: new Map(missing.map((host) => [host, 'timed out'])) };
}

const buildInstalled = (site: Installation, service: Service): InstalledInstance[] =>
  listInstances(site, [service]).map((instance) => ({
    ...instance,
    files: buildInstanceFiles(site, instance),
    started: '',
  }));

const formatFolders = (folders: readonly StateFolder[]) =>
  folders.map(({ host, file }) => `${host}: ${file}`);

test('apply asks before it cuts off a master, abandons an audit log or interrupts a majority', () => {
  const harmless = {
    doubtfulEffects: [],
    replaced: [],
    droppedHosts: [],
    abandonedLogs: [],
    mastersLosingTrust: [],
    mastersLosingKey: [],
    interruptedServers: [],
  };
  const getPrompt = (changes: Partial<DeploymentPlan>) =>
    buildConfirmationPrompt({ ...harmless, ...changes } as DeploymentPlan);
  assert.equal(getPrompt({}), undefined);
  assert.equal(getPrompt({ doubtfulEffects: ['undo changes'] }), 'undo changes');
  assert.match(String(getPrompt({ mastersLosingTrust: ['east', 'west'] })), /east, west cannot check/u);
  assert.match(
    String(getPrompt({ mastersLosingKey: ['east'] })),
    /drop a bridge key that east may still need/u,
  );
  assert.match(
    String(getPrompt({ abandonedLogs: ['a'] })),
    /audit records on a out of searches and backups/u,
  );
  assert.match(String(getPrompt({ interruptedServers: ['nats'] })), /restart nats while a host is missing/u);
});

test('refuses to move a service if all of its new hosts are unreachable', { skip }, async (t) => {
  const installed = buildInstalled(await createSite(t, THREE_HOSTS), 'hook-runner');
  const moveTo = async (hosts: string) =>
    assertMoveTargetsReachable(
      await createSite(t, `${THREE_HOSTS}instances: {hook-runner: [${hosts}]}`, 'c'),
      installed,
    );
  await assert.rejects(moveTo('c'), /hook-runner would stop on a and could not start on c/u);
  await moveTo('b, c');
});

test('an audit log can move, but not change its role', { skip }, async (t) => {
  const installed = buildInstalled(await createSite(t, THREE_HOSTS), 'audit-sink');
  const moveTo = async (hosts: string) =>
    assertAuditLogHostsNotSwapped(
      await createSite(t, `${THREE_HOSTS}instances: {audit-sink: [${hosts}]}`),
      installed,
    );
  await assert.rejects(moveTo('c, a'), /a writes the first audit log/u);
  await assert.rejects(moveTo('b, c'), /b writes the copy/u);
  await moveTo('c, b');
});

test('a backup warns about each folder that it lacks', async (t) => {
  const listGapsWithout = async (...missing: string[]) => {
    const site = await createSite(t, THREE_HOSTS, ...missing);
    return describeMissingFolders(site, listFoldersToSave(site)).map(
      (gap) => /lacks ([^.,]+)/u.exec(gap)?.[1],
    );
  };
  assert.deepEqual(await listGapsWithout('a'), ['the first audit log', "hook-runner's folder"]);
  assert.deepEqual(await listGapsWithout('b'), ['the copy of the audit log']);
  assert.deepEqual(await listGapsWithout('c'), []);
});

test("the leader's folder is restored to the first runner, and a lone copy of the audit log is kept", async (t) => {
  const text = `${THREE_HOSTS}instances: {hook-runner: 3}`;
  const saved = listFoldersToSave(await createSite(t, text, 'a'), 'c');
  assert.deepEqual(formatFolders(saved), ['b: audit-sink-copy.tar.gz', 'c: hook-runner.tar.gz']);
  const backup = { files: Object.fromEntries(saved.map(({ file }) => [file, {}])) } as BackupManifest;
  assert.deepEqual(formatFolders(listFoldersToRestore(await createSite(t, text), backup)), [
    'b: audit-sink-copy.tar.gz',
    'a: hook-runner.tar.gz',
  ]);
  const [log] = listFoldersToRestore(await createSite(t, 'hosts: [d]'), backup);
  assert.match(String(log?.unpack), /audit-sink\/earlier$/u);
});

test('the error for too many instances names the number of hosts', async (t) => {
  await assert.rejects(
    createSite(t, `${THREE_HOSTS}instances: {hook-runner: 4}`),
    /4 instances need 4 hosts, .* lists 3/u,
  );
  await assert.rejects(
    createSite(t, `${THREE_HOSTS}instances: {hook-runner: [a, a]}`),
    /a would run it twice/u,
  );
  await assert.rejects(
    createSite(t, `${THREE_HOSTS}instances: {pillar-merger: 101}`),
    /at most 100 instances/u,
  );
});

test('warns about a placement that gives up failover or generations, or has more mergers than cores', {
  skip,
}, async (t) => {
  const installed = buildInstalled(
    await createSite(t, `${THREE_HOSTS}instances: {hook-runner: 2}`),
    'hook-runner',
  );
  const listRisks = async (instances: string) =>
    listPlacementRisks(
      await createSite(t, `${THREE_HOSTS}instances: {${instances}}`),
      installed,
      new Map([['a', 2]]),
    ).join('\n');
  assert.equal(await listRisks('hook-runner: [b, c], pillar-merger: 4'), '');
  assert.match(await listRisks('hook-runner: [c]'), /loses its generations.*\nno standby/u);
  assert.match(
    await listRisks('hook-runner: 2, pillar-merger: [a, a]'),
    /^pillar-merger runs only on a,.*$/u,
  );
  assert.match(
    await listRisks('hook-runner: 2, pillar-merger: 100'),
    /^a has more mergers \(34\) than cores/u,
  );
  assert.deepEqual(listPlacementRisks(await createSite(t, 'hosts: [a]'), [], new Map()), []);
});

test('apply prints the address of a host that is up, unless "url" is set', async (t) => {
  assert.equal(getReachableApiUrl(await createSite(t, THREE_HOSTS, 'a')), 'https://b:8443');
  assert.equal(getReachableApiUrl(await createSite(t, `${THREE_HOSTS}url: https://api`, 'a')), 'https://api');
});

test("a rehearsal's commands stay away from production's API", async (t) => {
  const settings = 'url: https://api.invalid\nimage: i\nnotify: cat\n';
  const production = await createSite(t, `${settings}hosts: [p]`);
  recordProduction(production);
  const rehearsal = { ...(await createSite(t, `${settings}hosts: [a]`, 'a')), secrets: production.secrets };
  assert.equal(await findApiUrl(rehearsal), 'https://a:8443');
  assert.equal(getReachableApiUrl(rehearsal), 'https://a:8443');
  assert.equal(await findApiUrl({ ...rehearsal, isProduction: true }), 'https://api.invalid');
  const inCluster = await createSite(t, `${settings}kubernetes: practice`);
  await assert.rejects(addMaster({ ...inCluster, secrets: production.secrets }, 'east'), /is a rehearsal/u);
});

test('doctor tells a runner that missed an apply from one that was changed by hand', { skip }, async (t) => {
  const site = await createSite(t, `${THREE_HOSTS}instances: {hook-runner: 2}`);
  const previous = buildInstalled(site, 'hook-runner');
  mkdirSync(path.join(site.dir, 'hooks.d/pillar-changed'), { recursive: true });
  writeFileSync(path.join(site.dir, 'hooks.d/pillar-changed/10-note'), '#!/bin/sh\n', { mode: 0o755 });
  const current = buildInstalled(site, 'hook-runner');
  assert.match(
    adviseOnMismatchedHooks(site, [...previous.slice(0, 1), ...current.slice(1)]),
    /deployed to a: run/u,
  );
  assert.match(adviseOnMismatchedHooks(site, current), /delete the others/u);
});

test('a Sentinel keeps running if only its permissions changed', { skip }, async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const sentinel = { part: 'sentinel', host: 'a' } as const;
  const { files, units } = computeDesiredInstanceState(site, sentinel, { folder: '/' });
  const canReloadAfter = (changed: FileMap) => {
    const previousFiles = { ...files, ...changed };
    return computeDesiredInstanceState(
      site,
      sentinel,
      { folder: '/' },
      { files: previousFiles, started: computeDigest([previousFiles, units]) },
    ).canReload;
  };
  const fewerPermissions = { 'users.acl': String(files['users.acl']).replace(' +sentinel|replicas', '') };
  assert.notEqual(fewerPermissions['users.acl'], files['users.acl']);
  assert.equal(canReloadAfter(fewerPermissions), true);
  assert.equal(canReloadAfter({ ...fewerPermissions, 'sentinel.conf': 'older' }), false);
});

test('events get their own processes on any host, which share the files of pillar-api', {
  skip,
}, async (t) => {
  const site = await createSite(
    t,
    `${THREE_HOSTS}ports: {pillar-api: 9000}\ninstances: {pillar-api: [a], events: [a, b, b]}`,
  );
  const instances = listInstances(site, ['pillar-api']);
  assert.deepEqual(
    instances.map((instance) => `${instance.host} ${getInstanceName(instance)}`),
    ['a pillar-api', 'a pillar-api-events-1', 'b pillar-api-events-1', 'b pillar-api-events-2'],
  );
  assert.ok(listPartsOnHost(site, 'b').includes('pillar-api'));
  const { files, units } = computeDesiredInstanceState(site, instances[3] ?? assert.fail(), {
    folder: '/opt',
  });
  assert.match(Object.values(units).join(), /Environment=API_ROLE=events\nEnvironment=HTTP_PORT=9200\n/u);
  assert.match(String(files.start), /\{HTTP_PORT:-9000\}.*\{API_ROLE:-api\}/su);
  assert.match(renderScrapeConfig(site), /__param_events: "2"\s+instance: "?b\/pillar-api-events-2/u);
  await assert.rejects(
    createSite(t, `${THREE_HOSTS}ports: {redis: 8180}\ninstances: {events: 1}`),
    /instances.events: pillar-api-events-1 would use port 8180, which belongs to redis/u,
  );
});

test('in Kubernetes, events get a Deployment that reaches the servers and that a backup can pause', {
  skip,
}, async (t) => {
  const site = await createSite(
    t,
    '{kubernetes: c, image: i, url: "https://c.example", exchange: true, instances: {events: 3}}',
  );
  const manifests = buildManifestGroups(site).flatMap(([, group]) => group);
  const stringifyManifest = (kind: string, name = 'pillar-api-events') =>
    JSON.stringify(manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name));
  assert.match(stringifyManifest('Deployment'), /"API_ROLE","value":"events".*"secretName":"pillar-api"/u);
  assert.match(stringifyManifest('HorizontalPodAutoscaler'), /"minReplicas":3/u);
  for (const server of ['nats', 'exchange', 'mongodb'])
    assert.match(stringifyManifest('NetworkPolicy', server), /pillar-api-events/u);
  assert.match(stringifyManifest('StatefulSet', 'nats'), /"storage":"20Gi"/u);
});
