import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { parseAllDocuments } from 'yaml';
import { buildInstanceFiles } from '../src/config/files.ts';
import { listHostsRunningPart, openInstallation } from '../src/installation.ts';
import { type Part, STATE_ROOT } from '../src/parts.ts';
import { buildManifestGroups } from '../src/runtimes/kubernetes/files.ts';
import { parseQuantity } from '../src/runtimes/kubernetes/pod-settings.ts';
import { NO_PRUNE_ANNOTATIONS } from '../src/runtimes/kubernetes/root-key.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { toYaml } from '../src/text.ts';

const SMALL = { size: 'small' };
const MONGODB = { mongodb: 'mongodb://db.example/estate?replicaSet=rs0' };
const EVERYTHING = {
  exchange: true,
  outside: { bridge: { address: 'bridge.example', allow: ['10.0.0.0/8'] } },
  tls_rotator: { source_namespaces: ['edge'], secret_names: ['wildcard'] },
};

async function openFolder(t: TestContext) {
  const dir = await tempDir('fit');
  t.after(() => dir[Symbol.asyncDispose]());
  const getPath = (name: string) => path.join(dir.path, name);
  const open = (keys: object) => {
    const file = getPath('colonnade.yaml');
    writeFileSync(file, toYaml({ kubernetes: 'ns', image: 'ours:1', url: 'https://a.example', ...keys }));
    return openInstallation(file, { version: '1', signal: t.signal, print: () => {}, createSecrets: true });
  };
  const render = (keys: object) => {
    const texts = buildManifestGroups(open(keys)).flatMap(([, group]) => group.map(toYaml));
    const manifests = parseAllDocuments(texts.join('---\n')).map((document) => document.toJS());
    return {
      all: manifests,
      find: (kind: string, name: string) =>
        manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name),
      templates: manifests.flatMap(({ spec }) => (spec?.jobTemplate?.spec ?? spec)?.template ?? []),
    };
  };
  /** Runs a pod's start script with programs that print their arguments and variables. */
  const start = (keys: object, part: Part, pod: number, variables: object = {}) => {
    const site = open(keys);
    for (const name of ['node', 'mongod'])
      writePrivateFile(getPath(`bin/${name}`), '#!/bin/sh\necho "$@"; env', 0o700);
    const script = String(
      buildInstanceFiles(site, { part, host: String(listHostsRunningPart(site, part)[0]) }).start,
    );
    const env = { PATH: `${getPath('bin')}:${process.env.PATH}`, POD_NAME: `${part}-${pod}`, ...variables };
    const cwd = new URL('../../..', import.meta.url);
    writePrivateFile(getPath(`${part}/.keep`), '');
    return spawnSync(
      'sh',
      [
        '-ec',
        script
          .replaceAll(STATE_ROOT, dir.path)
          .replaceAll('/sys/fs/cgroup', dir.path)
          .replaceAll('/etc/hosts', getPath('hosts')),
      ],
      { cwd, env, encoding: 'utf8' },
    );
  };
  return { getPath, open, render, start };
}

test('the small size requests at most one core and 3 GiB, even with every feature', async (t) => {
  const { all, templates, find } = (await openFolder(t)).render({ ...SMALL, ...EVERYTHING });
  for (const { spec } of all) assert.equal(spec?.replicas ?? spec?.minReplicas ?? 1, 1);
  assert.equal(find('StatefulSet', 'sentinel'), undefined);
  const total = (kind: string) =>
    templates
      .flatMap(({ spec }) => spec.containers)
      .reduce((sum, { resources }) => sum + parseQuantity(resources.requests[kind]), 0);
  assert.ok(total('cpu') <= 1 && total('memory') <= 3 * 2 ** 30);
});

test('refuses to change the servers of a namespace, which would hide or lose its data', async (t) => {
  const { render, open } = await openFolder(t);
  render({});
  assert.throws(() => render(SMALL), /nothing was written.*restore it into a new namespace/u);
  assert.throws(() => render(MONGODB), /restore it into a new namespace/u);
  // Earlier releases kept no record.
  open({}).secrets.remove('.servers-ns');
  assert.throws(() => render(SMALL), /restore it into a new namespace/u);
  render({ ...SMALL, kubernetes: 'other' });
  assert.throws(() => render({ kubernetes: 'other' }), /restore it into a new namespace/u);
});

test("uses the operator's MongoDB, but never invents its passwords", async (t) => {
  const { render, open, start } = await openFolder(t);
  const keys = { ...SMALL, ...MONGODB };
  assert.throws(() => render(keys), /put the password of colonnade-pillar-api in .*createUser/su);
  for (const user of ['pillar-api', 'pillar-merger', 'admin']) open(keys).secrets.put(`mongodb-${user}`, 'x');
  assert.equal(render(keys).find('StatefulSet', 'mongodb'), undefined);
  assert.match(start(keys, 'pillar-api', 0).stdout, /^STORE_URL=mongodb:..db.example/mu);
});

test('pod settings reach every pod and volume, and pods can read them back', async (t) => {
  const { render, open } = await openFolder(t);
  const tolerations = [{ key: 'a', effect: 'NoExecute', tolerationSeconds: 5 }];
  const pods = {
    tolerations,
    pull_secrets: ['r'],
    user: 'auto',
    limits: { memory: '2Gi' },
    storage_class: 's',
  };
  const keys = { ...SMALL, ...EVERYTHING, pods };
  const { all, templates } = render(keys);
  for (const { spec } of templates) {
    assert.deepEqual([spec.tolerations, spec.imagePullSecrets], [tolerations, [{ name: 'r' }]]);
    assert.doesNotMatch(JSON.stringify(spec), /"(?:runAsUser|fsGroup)"/u);
    for (const { resources } of [...spec.containers, ...(spec.initContainers ?? [])])
      assert.equal(resources.limits.memory, '2Gi');
  }
  for (const claim of all.flatMap(({ spec }) => spec?.volumeClaimTemplates ?? []))
    assert.equal(claim.spec.storageClassName, 's');
  const { config } = open(keys);
  assert.deepEqual(open(config).config, config);
  assert.throws(() => render({ ...SMALL, pods: { limits: { memory: '300Mi' } } }), /512Mi that mongodb/u);
  assert.throws(() => open({ kubernetes: undefined, hosts: ['a'], pods }), /"pods" is only for Kubernetes/u);
});

test('crypto-kms scales without a restart, and no scaling deletes a volume', async (t) => {
  const { render } = await openFolder(t);
  const before = render(SMALL).find('StatefulSet', 'crypto-kms').spec;
  const { find } = render({ ...SMALL, instances: { 'crypto-kms': 4 } });
  assert.deepEqual(find('StatefulSet', 'crypto-kms').spec, { ...before, replicas: 4 });
  assert.equal(before.persistentVolumeClaimRetentionPolicy, undefined);
  const { scaleTargetRef, minReplicas } = find('HorizontalPodAutoscaler', 'crypto-kms').spec;
  assert.deepEqual([scaleTargetRef.kind, minReplicas], ['StatefulSet', 4]);
});

test('only the first crypto-kms creates keys, and an extra one leaves none on its volume', async (t) => {
  const { start, getPath } = await openFolder(t);
  const getOutput = (pod: number) => start({}, 'crypto-kms', pod).stdout;
  assert.match(getOutput(0), /kms-state.cjs new/u);
  assert.match(getOutput(1), /^COLONNADE_WAIT_FOR_SETUP=true$/mu);
  assert.doesNotMatch(getOutput(1), /kms-state.cjs/u);
  const usesVolume = (pod: number) => getOutput(pod).includes(`KMS_STATE_DIR=${getPath('crypto-kms')}\n`);
  assert.deepEqual([usesVolume(2), usesVolume(3)], [true, false]);
  writePrivateFile(getPath('crypto-kms/stream-copy.json'), '{}');
  assert.ok(usesVolume(3), 'an existing copy must stay current');
});

test("a hook-runner's number gives it its role, and failover is optional unless standbys are configured", async (t) => {
  const { start } = await openFolder(t);
  const getRole = (pod: number) => /^HOOKS_FAILOVER=(.+)/mu.exec(start({}, 'hook-runner', pod).stdout)?.[1];
  assert.deepEqual([getRole(0), getRole(1), getRole(10)], ['first', 'standby', 'standby']);
  const isOptional = (pod: number, keys = {}) =>
    start(keys, 'hook-runner', pod).stdout.includes('HOOKS_FAILOVER_OPTIONAL=true');
  assert.deepEqual(
    [isOptional(0), isOptional(1), isOptional(0, { instances: { 'hook-runner': 2 } })],
    [true, false, false],
  );
});

test('an extra audit-sink says why it does not run, and blocks no drain', async (t) => {
  const { start, render } = await openFolder(t);
  assert.equal(render({}).find('PodDisruptionBudget', 'audit-sink').spec.minAvailable, 1);
  assert.match(start({}, 'audit-sink', 0).stdout, /^AUDIT_LOG_COPY=false/mu);
  assert.match(start({}, 'audit-sink', 1).stdout, /^AUDIT_LOG_COPY=true/mu);
  const { status, stderr } = start({}, 'audit-sink', 2);
  assert.equal(status, 78);
  assert.match(stderr, /audit-sink-2 does not run.*--replicas=2/u);
  assert.match(start(SMALL, 'audit-sink', 1).stderr, /--replicas=1/u);
});

test("MongoDB's cache follows its memory request, and its log names a kernel that it refuses", async (t) => {
  const { start, getPath } = await openFolder(t);
  const getCacheSize = (MEMORY_REQUEST_MIB: string) =>
    /CacheSizeGB (\S+)/u.exec(start(SMALL, 'mongodb', 0, { MEMORY_REQUEST_MIB }).stdout)?.[1];
  assert.deepEqual(['16', '1024', '8300'].map(getCacheSize), ['0.25', '0.50', '4.05']);
  writePrivateFile(getPath('memory/memory.limit_in_bytes'), '4294967296');
  assert.equal(getCacheSize('1024'), undefined, 'cgroup v1 has a limit');
  writePrivateFile(getPath('memory/memory.limit_in_bytes'), '9223372036854771712');
  assert.equal(getCacheSize('1024'), '0.50', 'cgroup v1 has no limit');
  writePrivateFile(getPath('memory.max'), '4294967296');
  assert.equal(getCacheSize('1024'), undefined, 'MongoDB sizes its cache to a limit by itself');
  const warns = (kernel: string) => {
    writePrivateFile(getPath('bin/uname'), `#!/bin/sh\necho ${kernel}`, 0o700);
    return start(SMALL, 'mongodb', 0).stderr.includes('MongoDB 8 does not start');
  };
  assert.deepEqual(['6.18.9', '6.19.0-1', '7.0.13', '7.0.14-1'].map(warns), [false, true, true, false]);
});

test('the log of a MongoDB that refuses all later kernels asks for a newer patch', async (t) => {
  const { start, getPath } = await openFolder(t);
  const warns = (mongodb: string, kernel: string, variables = {}) => {
    writePrivateFile(getPath('bin/uname'), `#!/bin/sh\necho ${kernel}`, 0o700);
    return start({ ...SMALL, images: { mongodb } }, 'mongodb', 0, variables).stderr.includes(
      'refuse every kernel',
    );
  };
  assert.deepEqual(
    ['6.18.9', '6.19.0', '7.1.0-1', '10.0.0'].map((kernel) => warns('mongo:8.0.29', kernel)),
    [false, true, true, true],
  );
  assert.equal(warns('mongo:8.0.30', '7.1.0-1'), false);
  // The fake mongod prints its environment, so BANNER sets the version that it reports.
  assert.equal(warns('mongo:8.0', '7.1.0-1', { BANNER: 'db version v8.0.29' }), true);
  assert.equal(warns('mongo:8.0', '7.1.0-1', { BANNER: 'db version v8.0.38' }), false);
});

test('a MongoDB member waits until its name leads to its own address, in either family', async (t) => {
  const { start, getPath } = await openFolder(t);
  writePrivateFile(getPath('bin/sleep'), `#!/bin/sh\necho waiting; touch '${getPath('updated')}'`, 0o700);
  for (const [addresses, database, expected] of [
    [['10.0.0.5'], 'ahostsv4', '10.0.0.5'],
    [['fd00::5', '10.0.0.5'], 'ahostsv4', '10.0.0.5'],
    [['fd00::5'], 'ahostsv6', 'fd00::5'],
  ] as const) {
    rmSync(getPath('updated'), { force: true });
    writePrivateFile(getPath('hosts'), addresses.map((address) => `${address}\tmongodb-0\n`).join(''));
    const getent = `[ $1 = ${database} ] && [ -e '${getPath('updated')}' ] && echo '${expected}  STREAM'`;
    writePrivateFile(getPath('bin/getent'), `#!/bin/sh\n${getent}`, 0o700);
    assert.match(start({}, 'mongodb', 0).stdout, /^waiting\n--config/u, addresses.join());
  }
});

test("Flux leaves our scripts' variables alone, and may substitute in every other object", async (t) => {
  for (const manifest of (await openFolder(t)).render({ ...SMALL, ...EVERYTHING }).all)
    assert.equal(
      manifest.metadata.annotations?.['kustomize.toolkit.fluxcd.io/substitute'],
      /\$[{$]/u.test(JSON.stringify(manifest)) ? 'disabled' : undefined,
      `${manifest.kind} ${manifest.metadata.name}`,
    );
});

test("an upgrade does not shrink MongoDB's cache until colonnade.yaml names a size", async (t) => {
  const { start } = await openFolder(t);
  const setsCache = (keys: object) => start(keys, 'mongodb', 0).stdout.includes('CacheSizeGB');
  assert.deepEqual([{}, { size: 'standard' }].map(setsCache), [false, true]);
});

test("tls-rotator gets the installation's namespace, image and limits on what it may touch", async (t) => {
  const { all, find } = (await openFolder(t)).render({ ...SMALL, ...EVERYTHING });
  const [{ image, env }] = find('Deployment', 'tls-rotator').spec.template.spec.containers;
  const read = (name: string) => env.find((variable: { name: string }) => variable.name === name)?.value;
  assert.deepEqual(
    [image, ...['NATS_URL', 'ALLOWED_SOURCE_NAMESPACES', 'ALLOWED_NODE_ADDRESSES'].map(read)],
    ['ours:1', 'tls://nats-0.nats.ns.svc:4222', 'edge', undefined],
  );
  assert.deepEqual(find('ClusterRole', 'colonnade-tls-rotator').rules.at(-1).resourceNames, ['wildcard']);
  const { metadata } = find('CustomResourceDefinition', 'ingresstlses.tls.dropapp.ru');
  assert.deepEqual(metadata.annotations, NO_PRUNE_ANNOTATIONS);
  assert.equal(find('ClusterRoleBinding', 'tls-rotator-events').subjects[0].namespace, 'ns');
  assert.doesNotMatch(JSON.stringify(all), /"namespace":"(?:colonnade|default)"/u);
});
