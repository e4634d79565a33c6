import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { runTool } from '@colonnade/test-support/pki';
import { createRandom } from '@colonnade/test-support/random';
import { seed } from '@colonnade/test-support/seed';
import { tempDir } from '@colonnade/test-support/temp';
import { checkHostKey, parseKnownHosts } from '../src/ssh/known-hosts.ts';

const SSHD = '/usr/sbin/sshd';
const KEYGEN = 'ssh-keygen';
const skip = process.getuid?.() !== 0 || !existsSync(SSHD) ? 'needs root and sshd' : false;

/** The host names to look up, and the known_hosts patterns that may match them. */
const HOSTS = [
  'node-1',
  'NODE-1',
  'node-1.example',
  '10.0.0.1',
  '10.1',
  '0xa000001',
  '012.0.0.1',
  'fd00::1',
  'FD00:0:0::1',
  'fd00:0:0:0:0:0:0:1',
  '::ffff:10.0.0.1',
  '::ffff:a00:1',
];
const FIELDS = [
  'node-1',
  'Node-1,10.0.0.1',
  'node-*',
  '*,!node-1',
  '!node-1,*',
  '!*',
  '*',
  '10.0.0.?',
  '10.1',
  'fd00::1',
  'fd00:0:0::1',
  'fd00:*',
  '::ffff:10.0.0.1',
  '[node-1]:22',
  '[node-1]:2222',
  '[*]:2222',
  '[10.0.0.1]:*',
  '[fd00::1]:2222',
  '*,![*]:2222',
  'node-1,',
  ',node-1',
  ' node-1',
  '#node-1',
];

const COUNT = getCaseCount(1000);

/** The number of files per test. A thousand in one test would exceed its timeout. */
const BATCH = 40;
const seen = new Set<string>();

for (let first = 0; first < COUNT; first += BATCH) {
  test(
    `known_hosts verdicts match ssh for the batch starting at file ${first} of ${COUNT}, seed ${seed}`,
    { skip },
    () => compareFiles(seed + first, Math.min(BATCH, COUNT - first)),
  );
}
test('the generated files cover several verdicts', { skip }, () =>
  assert.ok(seen.size >= 3, [...seen].join()),
);

/** No port is opened, because sshd is reached through a pipe. */
async function compareFiles(batchSeed: number, count: number): Promise<void> {
  await using dir = await tempDir('known-hosts-cases');
  const tempPath = (name: string) => path.join(dir.path, name);
  const readPublicKey = (name: string) =>
    readFileSync(tempPath(`${name}.pub`), 'utf8')
      .split(' ')
      .slice(0, 2)
      .join(' ');
  for (const [name, type] of [
    ['shown', 'ed25519'],
    ['other', 'ed25519'],
    ['ecdsa', 'ecdsa'],
    ['rsa', 'rsa'],
  ] as const)
    runTool('ssh-keygen', '-q', '-t', type, '-N', '', '-f', tempPath(name));
  mkdirSync('/run/sshd', { recursive: true });
  const config = [`HostKey ${tempPath('shown')}`, 'UsePAM no', 'PidFile none', 'AuthorizedKeysFile none'];
  writeFileSync(tempPath('sshd_config'), [...config, 'PasswordAuthentication no', ''].join('\n'));
  const key = Buffer.from(readPublicKey('shown').split(' ')[1] as string, 'base64');
  const presentedKey = readPublicKey('shown');
  const keys = [
    presentedKey,
    presentedKey,
    presentedKey,
    readPublicKey('other'),
    readPublicKey('ecdsa'),
    readPublicKey('rsa'),
  ];
  const broken = [
    presentedKey.slice(0, -4),
    `${presentedKey}=`,
    presentedKey.slice(0, -1),
    presentedKey.replace('ed25519', 'rsa'),
  ];
  const { pick, chance, below } = createRandom(batchSeed);
  const line = () => {
    const marker = chance(0.15) ? pick(['@revoked ', '@cert-authority ', '@other ']) : '';
    return `${marker}${pick(FIELDS)}${pick([' ', '\t', '  '])}${pick(chance(0.1) ? broken : keys)}${pick(['', ' me', '\r'])}\n`;
  };
  for (let file = 0; file < count; file += 1) {
    const text = Array.from({ length: 1 + below(4) }, line).join('');
    writeFileSync(tempPath('known_hosts'), text);
    if (chance(0.2)) spawnSync(KEYGEN, ['-q', '-H', '-f', tempPath('known_hosts')]);
    const host = pick(HOSTS);
    const port = pick([22, 2222]);
    const expected = getOpenSshVerdict(dir.path, host, port);
    const knownHosts = parseKnownHosts(readFileSync(tempPath('known_hosts'), 'utf8'));
    const actual = checkHostKey(knownHosts, { host, port, key });
    assert.equal(actual.ok ? 'ok' : actual.reason, expected, `${host} ${port}\n${text}`);
    seen.add(expected);
  }
}

function getOpenSshVerdict(dir: string, host: string, port: number): string {
  const options = [
    'BatchMode=yes',
    'StrictHostKeyChecking=yes',
    'GlobalKnownHostsFile=none',
    'IdentityAgent=none',
    `UserKnownHostsFile=${dir}/known_hosts`,
    `IdentityFile=${dir}/other`,
    'IdentitiesOnly=yes',
    `ProxyCommand=${SSHD} -i -f ${dir}/sshd_config`,
  ].flatMap((option) => ['-o', option]);
  const args = ['-F', 'none', ...options, '-p', String(port), `root@${host}`, 'true'];
  const stderr = spawnSync('ssh', args, { timeout: 60_000 }).stderr.toString();
  if (/marked as revoked|REVOKED HOST KEY/u.test(stderr)) return 'revoked';
  if (stderr.includes('HOST IDENTIFICATION HAS CHANGED')) return 'changed';
  if (stderr.includes('host key is known for')) return 'new';
  assert.match(stderr, /Permission denied/u);
  return 'ok';
}
