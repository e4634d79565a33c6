import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { checkManifestReadsFile, checkProcessReadsFile, getListeningAddress, parsePod } from './manifest.ts';

const FILE = '/etc/kubernetes/pki/ingress-ca.crt';

const checkManifest = (manifest: string, file: string) => checkManifestReadsFile(file, parsePod(manifest));

function buildManifest(
  flags: readonly string[],
  mountPath = '/etc/kubernetes/pki',
  path = mountPath,
): string {
  const container = {
    command: ['kube-apiserver', ...flags],
    volumeMounts: [
      { name: 'root', mountPath: '/etc' },
      { name: 'pki', mountPath },
    ],
  };
  const volumes = [
    { name: 'root', hostPath: { path: '/other' } },
    { name: 'pki', hostPath: { path } },
  ];
  return stringify({ kind: 'Pod', spec: { containers: [container], volumes } });
}

test('treats a file as read if a flag names it, wherever it is mounted', () => {
  for (const manifest of [
    buildManifest([`--oidc-ca-file=${FILE}`]),
    buildManifest(['--oidc-ca-file', FILE]),
    buildManifest(['--oidc-ca-file=/pki/ingress-ca.crt'], '/pki', '/etc/kubernetes/pki'),
    buildManifest(['--oidc-ca-file=/pki/ca.crt'], '/pki/ca.crt', FILE),
    'spec: {containers: [{command: [kube-apiserver, "--oidc-ca-file=/etc/kubernetes/pki/ingress-ca.crt"]}]}',
  ])
    assert.equal(checkManifest(manifest, FILE), undefined, manifest);
});

test('reports a file that is not read, along with the actual flag', () => {
  assert.match(
    checkManifest(buildManifest(['--v=2']), FILE) ?? '',
    /does not read \/etc.*has no --oidc-ca-file/u,
  );
  const other = buildManifest(['--oidc-ca-file=/etc/kubernetes/pki/ca.crt']);
  assert.match(checkManifest(other, FILE) ?? '', /has --oidc-ca-file=\/etc\/kubernetes\/pki\/ca\.crt/u);
  const elsewhere = buildManifest([`--oidc-ca-file=${FILE}`], '/etc/kubernetes/pki', '/srv/pki');
  assert.match(checkManifest(elsewhere, FILE) ?? '', /does not read/u);
});

test('does not block on a manifest that it cannot interpret', () => {
  for (const manifest of ['', 'a: [', 'kind: Pod', 'spec: {containers: []}'])
    assert.equal(checkManifest(manifest, FILE), undefined, manifest);
});

test("follows a process's last flag through the manifest's mounts", () => {
  const pod = parsePod(buildManifest([], '/pki', '/etc/kubernetes/pki'));
  const checkArgs = (...args: string[]) => checkProcessReadsFile(FILE, args, pod);
  assert.equal(checkArgs('--oidc-ca-file=/other', '--oidc_ca_file', '/pki/ingress-ca.crt'), undefined);
  assert.match(
    checkArgs(`--oidc-ca-file=${FILE}`, '--oidc-ca-file=/other') ?? '',
    /has --oidc-ca-file=\/other/u,
  );
  assert.match(checkArgs(`--client-ca-file=${FILE}`, '--oidc-ca-file=/other') ?? '', /destCAPath/u);
  assert.match(checkArgs('--authentication-config=/other') ?? '', /reload\.configPath/u);
});

test('reaches an API server at its bind address, or on loopback if it listens everywhere', () => {
  for (const address of ['192.0.2.7', '2001:db8::7', '::1'])
    assert.equal(getListeningAddress([`--bind-address=${address}`], 6443), address);
  for (const args of [[], ['--bind-address=0.0.0.0'], ['--bind-address', '::'], ['--bind-address=$(IP)']])
    assert.equal(getListeningAddress(args, 6443), '127.0.0.1');
});

test('reaches a local proxy on loopback, if the port is not that of the API server', () => {
  const args = ['--bind-address=192.0.2.7', '--secure-port=6443'];
  assert.equal(getListeningAddress(args, 6443), '192.0.2.7');
  assert.equal(getListeningAddress(args, 8443), '127.0.0.1');
});
