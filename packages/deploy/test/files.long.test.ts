import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { createBridgeKey, derivePublicBridgeKey, zSignInSettings } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { parse, parseAllDocuments } from 'yaml';
import { STATE_FOLDER_SERVICES } from '../src/backup/manifest.ts';
import { renderScrapeConfig } from '../src/client-configs.ts';
import { buildInstanceFiles } from '../src/config/files.ts';
import { computeDesiredInstanceState } from '../src/hosts/install.ts';
import { createMissingSecrets } from '../src/hosts/prepare.ts';
import { isKernelIncompatibleWithMongodb } from '../src/hosts/requirements.ts';
import {
  examineInstallation,
  openInstallation,
  verifyBackupChecksums,
  writeDeploymentFiles,
} from '../src/index.ts';
import { getInstanceName, type Instance, listInstances } from '../src/installation.ts';
import { findMasterBridgeKey } from '../src/masters.ts';
import { DEFAULT_PORTS, PARTS, PORT_NAMES, SERVICES, type Service, STATE_ROOT } from '../src/parts.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { computeDigest, type FileMap } from '../src/text.ts';

const ONE_HOST = 'hosts: [a.example]\nrelease: r.tar.gz\n';
const THREE_HOSTS = 'hosts: [a.example, b.example, c.example]\nrelease: r.tar.gz\n';
const host = 'a.example';

async function createSite(t: TestContext, text: string, createSecrets = true) {
  const dir = await tempDir('deploy');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, text);
  return openInstallation(file, { version: '1', signal: t.signal, print: () => {}, createSecrets });
}

/**
 * Writes the files for a colonnade.yaml.
 * @returns a function that reads one of them
 */
async function writeSite(t: TestContext, text: string) {
  const site = await createSite(t, text);
  const dir = path.join(site.dir, 'out');
  writeDeploymentFiles(site, dir);
  return (name: string) => readFileSync(path.join(dir, name), 'utf8');
}

test('rejects an invalid colonnade.yaml and says what is expected', async (t) => {
  const cases = {
    '': /needs either "hosts" or "kubernetes"/u,
    [`${ONE_HOST}image: i`]: /"release" \(systemd\) or "image".*not both/u,
    'hosts: ["fd77::14"]': /IPv6 address.*give an IPv4 address/u,
    [`${ONE_HOST}ports: {http: 80}`]: /ports: .*"http".*known: api, /u,
    [`${ONE_HOST}ports: {api: 8080}`]: /api and pillar-api would have the same port, 8080/u,
    [`${ONE_HOST}ports: {api: 70000}`]: /ports.api/u,
    [`${ONE_HOST}ports: {redis: 999}`]: /only "api" can be below 1024/u,
    'hosts: [a]\nimage: i\nopen_files: 16384': /open_files: must be at least 17000/u,
    'hosts: [a]\nimage: i\nopen_files: 20,000': /open_files: must be a number/u,
    'hosts: [a]\nopen_files: 20000': /"open_files" is only for containers/u,
    'hosts: a, b, c': /hosts: must be a list/u,
    'hosts: [a, b]': /at least three/u,
    'hosts: [a, b, A]': /twice/u,
    'hosts: [root@a]': /without user or port/u,
    'hosts: [-oX]': /host name/u,
    'host: [a]': /unknown key "host" \(did you mean "hosts"\?\)/u,
    'machines: [a]': /"machines" \(known: hosts, /u,
    [`${ONE_HOST}rootkey: {}`]: /did you mean "root_key"/u,
    [`${ONE_HOST}root_key:`]: /root_key: is empty/u,
    [`${ONE_HOST}root_key: {unwarp: x}`]: /root_key: unknown key "unwarp" \(did you mean "unwrap"/u,
    [`${ONE_HOST}sign_in: {people: {isuer: x}}`]: /people.issuer: is missing.*did you mean "issuer"/u,
    [`${ONE_HOST}mongodb: db.example`]: /mongodb: .*"mongodb" needs at least three "hosts"/u,
    'hosts: [a': /cannot be read: .* line 1/u,
    'kubernetes: a\nimage: b': /needs "image" and "url"/u,
    [`${ONE_HOST}exchange: 4223`]: /exchange: must be true or false/u,
    [`${ONE_HOST}url: http://a`]: /url: must begin with https/u,
    [`${ONE_HOST}sign_in: {max_token_days: 0}`]: /sign_in.max_token_days: must be a whole number/u,
    [`${ONE_HOST}sign_in: {ci: [{name: a, issuer: "https://a", claims: {ref: main}, roles: [{role: admin}]}]}`]:
      /claims: must include sub.*a job cannot be an admin/u,
    [`${ONE_HOST}instances: {merger: 2}`]: /instances: .*"merger".*known: audit-sink, /u,
    [`${ONE_HOST}instances: {pillar-api: 0}`]:
      /instances.pillar-api: must be a count of 1 or more, or a list/u,
    [`${ONE_HOST}instances: {pillar-api: many}`]: /instances.pillar-api: must be a count/u,
    [`${ONE_HOST}instances: {pillar-api: []}`]: /instances.pillar-api: must be a count/u,
    [`${THREE_HOSTS}instances: {crypto-kms: [d]}`]: /instances.crypto-kms: d is not in "hosts"/u,
    [`${THREE_HOSTS}instances: {hook-runner: 4}`]: /4 instances need 4 hosts, but "hosts" lists 3/u,
    [`${THREE_HOSTS}instances: {audit-sink: 3}`]: /needs exactly two/u,
    [`${ONE_HOST}instances: {pillar-merger: 2}\nports: {api: 8183}`]:
      /pillar-merger-2 .* 8183, which belongs to api/u,
    'kubernetes: a\nimage: b\nurl: https://c\ninstances: {pillar-api: [a]}':
      /must be a count in a Kubernetes installation/u,
    [`${ONE_HOST}settings: {api: {}}`]: /settings.*api/u,
  };
  for (const [text, message] of Object.entries(cases))
    await assert.rejects(createSite(t, text), { code: 'misconfigured', message }, text);
});

test('passes settings to a service verbatim, even from a file with a BOM and CRLF', async (t) => {
  const text = `\ufeff${ONE_HOST}settings:\n  all: {A: 1.10, B: x}\n  pillar-api:\n    B: it's $HOME "ä"\n`;
  const { start = '' } = buildInstanceFiles(await createSite(t, text.replaceAll('\n', '\r\n')), {
    part: 'pillar-api',
    host,
  });
  assert.equal(
    String(execFileSync('sh', ['-c', start.replace(/^exec .*/mu, 'echo "$A|$B"')])),
    `1.10|it's $HOME "ä"\n`,
  );
  const moved = await createSite(t, `${ONE_HOST}settings: {all: {STORE_URL: x}}`);
  assert.throws(() => buildInstanceFiles(moved, { part: 'pillar-api', host }), /remove STORE_URL/u);
});

test('sign_in reaches pillar-api and crypto-kms in every runtime, and the client secret only pillar-api', async (t) => {
  const signIn = `url: https://pillars.example/
sign_in:
  max_token_days: 90
  people: {issuer: "https://id.example", client_id: colonnade, device: true, roles: [{group: a, role: admin}]}
  ci: [{name: estate, issuer: "https://gitlab.example", claims: {project_id: 42}, roles: []}]`;
  for (const runtime of [ONE_HOST, 'hosts: [a.example]\nimage: i\n', 'kubernetes: a\nimage: i\n']) {
    const site = await createSite(t, runtime + signIn);
    site.secrets.put('oidc-client-secret', 'from-the-issuer');
    const listServicesWithFile = (file: string) =>
      SERVICES.filter((part) => file in buildInstanceFiles(site, { part, host })).sort();
    assert.deepEqual(
      [listServicesWithFile('sign-in'), listServicesWithFile('oidc-client-secret')],
      [['crypto-kms', 'pillar-api'], ['pillar-api']],
    );
    const files = buildInstanceFiles(site, { part: 'crypto-kms', host });
    assert.match(files.start ?? '', /^export SIGN_IN_FILE=.*\/sign-in$/mu);
    assert.doesNotMatch(files['sign-in'] ?? '', /team/u);
    const { url, max_token_days, people, ci } = zSignInSettings.parse(JSON.parse(files['sign-in'] ?? ''));
    assert.deepEqual(
      [url, max_token_days, people?.device, ci[0]?.claims],
      ['https://pillars.example', 90, true, { project_id: '42' }],
    );
  }
});

test('teams reach pillar-api and crypto-kms in every runtime, without an identity provider', async (t) => {
  const signIn = "url: https://pillars.example\nsign_in: {teams: {web: {minions: ['m1/web-*']}}}";
  for (const runtime of [ONE_HOST, 'hosts: [a.example]\nimage: i\n', 'kubernetes: a\nimage: i\n']) {
    const site = await createSite(t, runtime + signIn);
    for (const part of ['crypto-kms', 'pillar-api'] as const) {
      const file = buildInstanceFiles(site, { part, host })['sign-in'] ?? '';
      assert.deepEqual(zSignInSettings.parse(JSON.parse(file)).teams?.web?.minions, ['m1/web-*']);
    }
  }
});

test('creates secrets and certificates once', async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const nats = () => buildInstanceFiles(site, { part: 'nats', host });
  const first = nats();
  assert.deepEqual(nats(), first);
  const certificate = (name: string) => new X509Certificate(first[name] ?? '');
  assert.ok(certificate('route.crt').verify(certificate('routes-ca.crt').publicKey));
  assert.ok(!certificate('tls.crt').verify(certificate('routes-ca.crt').publicKey));
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3600 * 86_400_000 });
  assert.deepEqual(nats(), first);
  rmSync(site.secrets.path('ca.key'));
  assert.throws(
    () => buildInstanceFiles(site, { part: 'redis', host }),
    /provide .*redis-a\.example\.crt.*DNS:a\.example,DNS:colonnade-bridge/u,
  );
});

test('a backup has the state of every part', async (t) => {
  const savedSeparately = { estate: ['mongodb'], streams: ['nats', 'exchange'] };
  const statelessParts = ['redis', 'sentinel', 'proxy'];
  assert.deepEqual(
    [...Object.values(savedSeparately).flat(), ...statelessParts, ...SERVICES].sort(),
    PARTS.toSorted(),
  );
  // A service can only write under STATE_ROOT, and only learns that path from a setting.
  const site = await createSite(t, ONE_HOST);
  const outsideFolders = SERVICES.filter(
    (part) => !STATE_FOLDER_SERVICES.some((service) => service === part),
  ).flatMap((part) =>
    String(buildInstanceFiles(site, { part, host }).start)
      .split('\n')
      .filter((line) => line.includes(STATE_ROOT) || line.includes('KMS_STATE=')),
  );
  const estate = `export STORE_URL='sqlite://${STATE_ROOT}/pillar-api/estate.db'`;
  const kmsStateLines = ["export KMS_STATE='stream'", `export KMS_STATE_DIR='${STATE_ROOT}/crypto-kms'`];
  assert.deepEqual(outsideFolders, [...kmsStateLines, estate, estate]);
});

test('Redis has the settings of infra/redis', async (t) => {
  const generated =
    buildInstanceFiles(await createSite(t, THREE_HOSTS), { part: 'redis', host })['redis.conf']?.split(
      '\n',
    ) ?? [];
  const shipped = readFileSync(new URL('../../../infra/redis/redis.conf', import.meta.url), 'utf8').split(
    '\n',
  );
  assert.deepEqual(
    shipped.filter((line) => !line.startsWith('#') && !generated.includes(line)),
    [],
  );
});

test('commands reject a folder that they did not create', async (t) => {
  const site = await createSite(t, ONE_HOST, false);
  assert.throws(() => writeDeploymentFiles(site, site.dir), /has other files/u);
  await assert.rejects(examineInstallation(site, 1000), /admin-token is missing/u);
  await assert.rejects(verifyBackupChecksums(site.dir), /not a complete backup/u);
});

test('each NATS of a cluster has its own name, a monitoring port, and routes with TLS and a password', async (t) => {
  const read = await writeSite(t, THREE_HOSTS);
  for (const name of ['a.example', 'b.example', 'c.example']) {
    const config = read(`${name}/etc/colonnade/nats/nats.conf`);
    assert.ok(config.includes(`server_name: "${name}"`));
    assert.match(config, /^http: "127\.0\.0\.1:8222"/mu);
    assert.match(config, /^cluster \{.*password: "[^"]{16,}".*tls \{.*routes-ca\.crt/msu);
    assert.equal(config.match(/nats-route:/gu)?.length, 2);
    assert.match(config, /^ping_interval: "2s"$.*^cluster \{.*^ {2}ping_interval: "2s"$/msu);
  }
});

test('services stop before the NATS of their host, and a single NATS is killed', async (t) => {
  const file = 'etc/colonnade/compose.yaml';
  const readCluster = await writeSite(t, 'hosts: [a, b, c, d]\nimage: i');
  const { services } = parse(readCluster(`a/${file}`));
  assert.deepEqual(services['pillar-api'].depends_on, ['nats']);
  assert.equal(services.nats.stop_signal, undefined);
  assert.equal(services.proxy.stop_signal, 'SIGTERM');
  assert.doesNotMatch(readCluster(`d/${file}`), /nats/u);
  const readSingleHost = await writeSite(t, 'hosts: [a]\nimage: i');
  assert.equal(parse(readSingleHost(`a/${file}`)).services.nats.stop_signal, 'SIGKILL');
  const units = await writeSite(t, ONE_HOST);
  assert.match(units(`${host}/etc/systemd/system/colonnade-nats.service`), /^KillSignal=SIGKILL$/mu);
  assert.doesNotMatch(units(`${host}/etc/systemd/system/colonnade-audit-sink.service`), /SIGKILL/u);
});

test('containers ask for 65,536 open files, unless open_files says otherwise', async (t) => {
  const readLimit = async (line: string) => {
    const read = await writeSite(t, `hosts: [a]\nimage: i\n${line}`);
    return parse(read('a/etc/colonnade/compose.yaml')).services.proxy.ulimits.nofile;
  };
  assert.equal(await readLimit(''), 65_536);
  assert.equal(await readLimit('open_files: 20000'), 20_000);
});

test("NATS still has room for a stream after the stream's size is removed from colonnade.yaml", async (t) => {
  const files = buildInstanceFiles(await createSite(t, ONE_HOST), { part: 'nats', host });
  const limit = Number(/max_file_store: (\d+)/u.exec(files['nats.conf'] ?? '')?.[1]);
  assert.ok(limit > 2 ** 40, `${limit} bytes leave no room for a stream of 1 TiB`);
});

test("a port changes NATS's configuration, but a stream's size does not", async (t) => {
  const readConfig = async (extra: string) => {
    const files = buildInstanceFiles(await createSite(t, ONE_HOST + extra), { part: 'nats', host });
    return files['nats.conf']?.replaceAll(/nkey: \w+/gu, '');
  };
  const original = await readConfig('');
  assert.equal(await readConfig('streams: {audit_mib: 5000}'), original);
  assert.notEqual(await readConfig('ports: {nats_monitor: 9222}'), original);
});

test('NATS reloads if only its permissions or certificates changed, and restarts for any other change', async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const nats = { part: 'nats', host } as const;
  const { files, units } = computeDesiredInstanceState(site, nats, { folder: '/' });
  const canReloadAfter = (changed: FileMap, startedWith: object = units) => {
    const current = {
      files: { ...files, ...changed },
      started: computeDigest([{ ...files, ...changed }, startedWith]),
    };
    return computeDesiredInstanceState(site, nats, { folder: '/' }, current).canReload;
  };
  const editConfig = (pattern: RegExp, text: string) => ({
    'nats.conf': files['nats.conf']?.replace(pattern, text) ?? '',
  });
  const fewerPermissions = editConfig(/^ +"\$SRV\..*\n/mu, '');
  assert.notEqual(fewerPermissions['nats.conf'], files['nats.conf']);
  assert.equal(canReloadAfter(fewerPermissions), true);
  assert.equal(canReloadAfter({ ...fewerPermissions, 'tls.crt': 'older', 'route.crt': 'older' }), true);
  assert.equal(canReloadAfter({ 'tls.crt': 'older', 'routes-ca.crt': 'older' }), false);
  assert.equal(canReloadAfter(fewerPermissions, { unit: 'older' }), false);
  assert.equal(canReloadAfter(editConfig(/nkey: U/u, 'nkey: UA')), false);
  assert.equal(canReloadAfter(editConfig(/max_file_store: /u, 'max_file_store: 1')), false);
});

test('the manifests limit disruptions and connections, and scale the stateless services', async (t) => {
  const read = await writeSite(t, 'kubernetes: colonnade\nimage: i\nurl: https://a.example');
  const listKinds = (part: string) => read(`${part}.yaml`).match(/(?<=^kind: )\w+/gmu);
  const guards = ['PodDisruptionBudget', 'NetworkPolicy'];
  assert.deepEqual(listKinds('nats'), ['Service', 'StatefulSet', ...guards]);
  for (const part of ['pillar-api', 'pillar-merger'])
    assert.deepEqual(listKinds(part), ['Service', 'Deployment', 'HorizontalPodAutoscaler', ...guards]);
});

test('a small installation keeps pillar-api in its Service, so that health can report an outage of NATS', async (t) => {
  const readProbe = async (size: string, part: string) => {
    const read = await writeSite(t, `kubernetes: colonnade\nimage: i\nurl: https://a.example\n${size}`);
    return /readinessProbe:\s+httpGet:\s+path: (\S+)/u.exec(read(`${part}.yaml`))?.[1];
  };
  assert.equal(await readProbe('size: small', 'pillar-api'), '/healthz');
  assert.equal(await readProbe('size: small', 'pillar-merger'), '/readyz');
  assert.equal(await readProbe('', 'pillar-api'), '/readyz');
});

test('without instances, every runtime has its default placement', async (t) => {
  const getPlacement = async (text: string) => {
    const site = await createSite(t, text);
    const listShortHosts = (part: Service) =>
      listInstances(site, [part]).map((instance) => instance.host.split('.')[0]);
    return SERVICES.map((part) => listShortHosts(part).join(' '));
  };
  for (const runtime of ['', 'image: i']) {
    assert.deepEqual(await getPlacement(`hosts: [a]\n${runtime}`), ['a', 'a', 'a', 'a', 'a']);
    assert.deepEqual(await getPlacement(`hosts: [a, b, c, d]\n${runtime}`), [
      'a b',
      'a b c',
      'a b c d',
      'a b c d',
      'a',
    ]);
  }
  assert.deepEqual(await getPlacement('kubernetes: a\nimage: i\nurl: https://a'), [
    'audit-sink-0 audit-sink-1',
    'crypto-kms-0 crypto-kms-1 crypto-kms-2',
    'pillar-api',
    'pillar-merger',
    'hook-runner-0',
  ]);
});

test('instances places services under systemd and Compose without changing the files of other parts', async (t) => {
  const hosts = 'hosts: [a, b, c, d]\nports: {pillar-merger: 9083}\n';
  const instances = 'instances: {hook-runner: 2, pillar-merger: [b, D, d], pillar-api: 3}\n';
  const site = await createSite(t, hosts + instances);
  const out = path.join(site.dir, 'out');
  const before = { ...site, config: { ...site.config, instances: {} } };
  writeDeploymentFiles(before, out);
  writeDeploymentFiles(site, out);
  const getDigest = (installation: typeof site, instance: Instance) =>
    computeDesiredInstanceState(installation, instance, { folder: '/' }).digest;
  const restarted = listInstances(before).filter(
    (instance) => getDigest(before, instance) !== getDigest(site, instance),
  );
  assert.deepEqual(
    restarted.map((instance) => `${instance.host}: ${getInstanceName(instance)}`),
    ['d: proxy', 'a: hook-runner'],
  );
  const read = (name: string) => readFileSync(path.join(out, name), 'utf8');
  assert.deepEqual(globSync('*/etc/systemd/system/*merger*', { cwd: out }).sort(), [
    'b/etc/systemd/system/colonnade-pillar-merger.service',
    'd/etc/systemd/system/colonnade-pillar-merger-2.service',
    'd/etc/systemd/system/colonnade-pillar-merger.service',
  ]);
  assert.deepEqual(globSync('[ac]/etc/colonnade/pillar-merger', { cwd: out }), []);
  assert.match(
    read('d/etc/systemd/system/colonnade-pillar-merger-2.service'),
    /^Environment=OPS_PORT=9183$/mu,
  );
  const start = read('d/etc/colonnade/pillar-merger/start').replace(/^exec .*/mu, 'echo $OPS_PORT');
  const resolvePort = (env: NodeJS.ProcessEnv) => String(execFileSync('/bin/sh', ['-c', start], { env }));
  assert.deepEqual([resolvePort({}), resolvePort({ OPS_PORT: '9183' })], ['9083\n', '9183\n']);
  assert.match(read('a/etc/colonnade/hook-runner/start'), /HOOKS_FAILOVER='first'/u);
  assert.match(read('b/etc/colonnade/hook-runner/start'), /HOOKS_FAILOVER='standby'/u);
  assert.doesNotMatch(read('d/etc/colonnade/proxy/haproxy.cfg'), /server local/u);
  const targets = parse(renderScrapeConfig(site)).scrape_configs.map(
    (job: { static_configs: [{ targets: string[] }] }) => job.static_configs[0].targets.join(' '),
  );
  assert.deepEqual(targets.slice(2), ['a:8443 b:8443 c:8443', 'b:9083 d:9083 d:9183', 'a:8086 b:8086']);

  const compose = await writeSite(t, `${hosts}${instances}image: i`);
  const { services } = parse(compose('d/etc/colonnade/compose.yaml'));
  assert.deepEqual(Object.keys(services), ['proxy', 'pillar-merger', 'pillar-merger-2']);
  assert.deepEqual(services['pillar-merger-2'], {
    ...services['pillar-merger'],
    environment: { OPS_PORT: '9183' },
  });
});

test('in Kubernetes, instances sets replicas and the minimum of an autoscaler', async (t) => {
  const instances = 'instances: {crypto-kms: 4, hook-runner: 2, pillar-api: 1, pillar-merger: 20}';
  const read = await writeSite(t, `kubernetes: a\nimage: i\nurl: https://a\nexchange: true\n${instances}`);
  assert.match(read('crypto-kms.yaml'), /replicas: 4$/mu);
  assert.match(read('pillar-api.yaml'), /minReplicas: 1\s+maxReplicas: 12$/mu);
  assert.match(read('pillar-merger.yaml'), /minReplicas: 20\s+maxReplicas: 20$/mu);
  const secrets = parseAllDocuments(read('secrets.yaml')).map((document) => document.toJS());
  const readSecretFile = (name: string, file: string) =>
    String(Buffer.from(secrets.find(({ metadata }) => metadata.name.startsWith(name)).data[file], 'base64'));
  assert.match(readSecretFile('crypto-kms', '0.start'), /^exec node --heap-growing-percent=\d+ lib/mu);
  assert.match(readSecretFile('exchange', '0.start'), /^export GOGC=/mu);
  assert.match(readSecretFile('hook-runner', '0.start'), /HOOKS_FAILOVER=standby/u);
  assert.deepEqual(
    (await createSite(t, readSecretFile('operator', 'colonnade.yaml'))).config.instances,
    parse(instances).instances,
  );
});

test("a new hook-runner gets the shipped refresh hook along with the operator's hooks", async (t) => {
  const site = await createSite(t, ONE_HOST);
  writePrivateFile(path.join(site.dir, 'hooks.d/policy-generation-finished/60-own'), '#!/bin/sh\n', 0o700);
  const copy =
    String(buildInstanceFiles(site, { part: 'hook-runner', host }).start).match(/^\[ -d .*/gmu) ?? [];
  const HOOKS_DIR = path.join(site.dir, 'state');
  const cwd = new URL('../../..', import.meta.url);
  execFileSync('sh', ['-ec', copy.join('\n')], { cwd, env: { PATH: process.env.PATH, HOOKS_DIR } });
  assert.deepEqual(globSync('*/50-*', { cwd: HOOKS_DIR }), [
    'policy-generation-finished/50-salt-refresh-pillar',
  ]);
});

test('a pod has Prometheus annotations only if its metrics need no token', async (t) => {
  const text = 'kubernetes: colonnade\nimage: i\nurl: https://a.example';
  const read = await writeSite(t, text);
  assert.match(read('pillar-merger.yaml'), /prometheus\.io\/scrape/u);
  assert.doesNotMatch(read('pillar-api.yaml'), /prometheus\.io/u);
  const readAnonymous = await writeSite(t, `${text}\nsettings: {pillar-api: {METRICS_ANONYMOUS: true}}`);
  assert.match(readAnonymous('pillar-api.yaml'), /prometheus\.io\/scrape/u);
});

test('no host file keeps the default of a port that colonnade.yaml changes', async (t) => {
  const names = Object.keys(PORT_NAMES);
  const ports = names.map((name, index) => `${name}: ${name === 'api' ? 443 : 40_000 + index}`).join(', ');
  const site = await createSite(t, `${THREE_HOSTS}exchange: true\nports: {${ports}}`);
  const files = PARTS.flatMap((part) => Object.entries(buildInstanceFiles(site, { part, host })));
  const text = files
    .flatMap(([name, content]) => (/^start$|\.(?:conf|cfg)$/u.test(name) ? content : []))
    .join('\n');
  for (const port of Object.values(DEFAULT_PORTS))
    assert.doesNotMatch(text, new RegExp(`\\b${port}\\b`, 'u'));
  for (const port of Object.values(site.ports)) assert.match(text, new RegExp(`\\b${port}\\b`, 'u'));
  assert.equal(site.url, 'https://a.example:443');
  assert.match(renderScrapeConfig(site), /a\.example:443/u);
});

test('all servers but MongoDB get the addresses of named hosts, and Valkey gets its own setting', async (t) => {
  const site = await createSite(t, THREE_HOSTS);
  const before = computeDesiredInstanceState(site, { part: 'sentinel', host }, { folder: '/' });
  site.facts.set(host, {
    redisVersion: 'Valkey server v=9.1.0 sha=0:0',
    addresses: new Map([['b.example', '192.0.2.2']]),
  });
  assert.equal(
    computeDesiredInstanceState(site, { part: 'mongodb', host }, { folder: '/' }).files.hosts,
    undefined,
  );
  for (const part of ['sentinel', 'redis', 'nats', 'proxy'] as const) {
    const { files, units, digest } = computeDesiredInstanceState(site, { part, host }, { folder: '/' });
    assert.match(String(files.hosts), /^192\.0\.2\.2 b\.example$/mu);
    assert.ok(
      Object.values(units).join().includes(`BindReadOnlyPaths=/etc/colonnade/${part}/hosts:/etc/hosts`),
    );
    assert.notEqual(digest, before.digest);
  }
  assert.match(
    String(buildInstanceFiles(site, { part: 'proxy', host })['haproxy.cfg']),
    /c\.example:8444 .* init-addr libc,none$/mu,
  );
  assert.match(
    String(buildInstanceFiles(site, { part: 'redis', host })['redis.conf']),
    /^commandlog-request-larger-than -1$/mu,
  );
  assert.doesNotMatch(
    String(buildInstanceFiles(site, { part: 'redis', host: 'b.example' })['redis.conf']),
    /commandlog/u,
  );
});

test('detects the kernels on which MongoDB 8 does not start', () => {
  assert.equal(isKernelIncompatibleWithMongodb('db version v8.0.32', '7.0.0'), true);
  assert.equal(isKernelIncompatibleWithMongodb('mongo:8.0', '6.19.1'), true);
  assert.equal(isKernelIncompatibleWithMongodb('mongo:7.0', '7.0.0'), false);
  assert.equal(isKernelIncompatibleWithMongodb('mongo:8.0', '6.8.0'), false);
  assert.equal(isKernelIncompatibleWithMongodb('mongo:8.0', '7.0.14'), false);
});

test('pods write no core dumps, and their volumes, ports and metrics follow colonnade.yaml', async (t) => {
  const text = 'kubernetes: colonnade\nimage: i\nurl: https://a.example\n';
  const plain = await writeSite(t, text);
  for (const file of ['crypto-kms', 'pillar-merger', 'redis', 'operator'])
    assert.match(plain(`${file}.yaml`), /ulimit -c 0/u);
  assert.doesNotMatch(plain('secrets.yaml'), /stringData/u);
  assert.doesNotMatch(plain('pillar-merger.yaml'), /backlog/u);
  assert.match(plain('nats.yaml'), /storage: 20Gi/u);
  const extraConfig =
    'streams: {audit_mib: 32768}\nscale_on_backlog: true\nsettings: {audit-sink: {INGEST_PORT: 9443}}';
  const read = await writeSite(t, text + extraConfig);
  assert.match(read('nats.yaml'), /storage: 71Gi/u);
  assert.match(read('pillar-merger.yaml'), /colonnade_merger_backlog_seconds/u);
  assert.equal(
    read('audit-sink.yaml').match(/port: 9443/gu)?.length,
    2,
    'in the Service and the network policy',
  );
});

test('deploy files does not replace a lost secret unless asked to', async (t) => {
  const site = await createSite(t, ONE_HOST);
  const write = (...renewed: string[]) => writeDeploymentFiles(site, path.join(site.dir, 'out'), renewed);
  write();
  site.secrets.remove('redis-admin');
  assert.throws(write, /nothing was written.*: redis-admin\. /u);
  assert.equal(site.secrets.has('redis-admin'), false);
  write('redis-admin');
  assert.throws(() => write('root-key'), /a new root key could not decrypt any secret/u);
  site.secrets.put('root-key', '');
  assert.throws(write, /too short for a root key/u);
  rmSync(site.secrets.path(''), { recursive: true });
  assert.throws(write, /the folder .*secrets is missing/u);
});

test('a new installation gets a bridge key, but an upgraded one does not', async (t) => {
  const site = await createSite(t, ONE_HOST);
  const { secrets } = site;
  const merger = () => buildInstanceFiles(site, { part: 'pillar-merger', host });
  const api = () => String(buildInstanceFiles(site, { part: 'pillar-api', host }).start);
  createMissingSecrets(site);
  const key = secrets.get('bridge-key');
  assert.equal(merger()['bridge-key'], key);
  assert.ok(api().includes(`BRIDGE_PUBLIC_KEY='${derivePublicBridgeKey(key, 'the key')}'`));
  secrets.put('old-bridge-key', createBridgeKey());
  assert.match(String(merger().start), /BRIDGE_KEY_FILES='\S+\/bridge-key,\S+\/old-bridge-key'/u);
  for (const name of ['bridge-key', 'old-bridge-key']) secrets.remove(name);
  createMissingSecrets(site);
  assert.doesNotMatch(merger().start + api(), /BRIDGE_/u);
});

test('refuses to write the manifests if their bridge key is lost', async (t) => {
  const site = await createSite(t, 'kubernetes: a\nimage: b\nurl: https://c.example');
  const out = path.join(site.dir, 'out');
  writeDeploymentFiles(site, out);
  const key = site.secrets.get('bridge-key');
  site.secrets.remove('bridge-key');
  assert.throws(() => writeDeploymentFiles(site, out), /are missing in .*: bridge-key\./u);
  writeDeploymentFiles(site, out, ['bridge-key']);
  assert.notEqual(site.secrets.find('bridge-key') ?? key, key);
});

test("removing the old bridge key removes it from the hosts' files", async (t) => {
  const site = await createSite(t, ONE_HOST);
  const out = path.join(site.dir, 'out');
  const writeAndRead = () => {
    writeDeploymentFiles(site, out);
    return globSync('**/*bridge-key', { cwd: out }).map((file) => path.basename(file));
  };
  site.secrets.put('old-bridge-key', createBridgeKey());
  assert.deepEqual(writeAndRead().sort(), ['bridge-key', 'old-bridge-key']);
  site.secrets.remove('old-bridge-key');
  assert.deepEqual(writeAndRead(), ['bridge-key']);
});

test('a new master is sealed if there is a key, and an existing one stays sealed or plain', async (t) => {
  const site = await createSite(t, ONE_HOST);
  const { secrets } = site;
  secrets.put('masters/plain/colonnade.conf', 'master: plain\n# bridge_key: later');
  secrets.put('masters/sealed/options.yaml', 'master: sealed\nbridge_key: earlier');
  assert.equal(findMasterBridgeKey(site, 'new'), undefined);
  assert.throws(() => findMasterBridgeKey(site, 'sealed'), /is sealed, and .*bridge-key is missing/u);
  const publicKey = derivePublicBridgeKey(secrets.get('bridge-key', createBridgeKey), 'the key');
  assert.deepEqual(
    ['new', 'plain', 'sealed'].map((master) => findMasterBridgeKey(site, master)),
    [publicKey, undefined, publicKey],
  );
});
