// Compares the warning about a supplied CA with a real TLS handshake in the Python of Salt 3008.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { findPython } from '@colonnade/test-support/python';
import { tempDir } from '@colonnade/test-support/temp';
import { buildRedisFiles } from '../src/config/redis.ts';
import { openInstallation } from '../src/installation.ts';
import { warnIfSaltRejectsCa } from '../src/strict-ca.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const skip = skipWithoutPrograms('openssl');

const HOST = 'a.example';
const REDIS = `redis-${HOST}`;
const IS_CA = '-addext basicConstraints=critical,CA:TRUE';
const SIGNS = '-addext keyUsage=critical,keyCertSign,cRLSign';
const SERVER = `-addext subjectAltName=DNS:${HOST},DNS:colonnade-bridge`;

const buildIssueCommand = (name: string, options: string, key = 'ec -pkeyopt ec_paramgen_curve:P-256') =>
  `openssl req -x509 -config /dev/null -newkey ${key} -noenc -subj /CN=${name} -keyout ${name}.key -out ${name}.crt -days 90 -addext subjectKeyIdentifier=hash ${options};`;
const buildSignerArgs = (ca: string) => `-CA ${ca}.crt -CAkey ${ca}.key -addext authorityKeyIdentifier=keyid`;
const GOOD = buildIssueCommand('ca', `${IS_CA} ${SIGNS}`);
const buildIntermediateChain = (options: string) =>
  `${GOOD} ${buildIssueCommand('mid', `${options} ${buildSignerArgs('ca')}`)} ${buildIssueCommand(REDIS, `${SERVER} ${buildSignerArgs('mid')}`)} cat mid.crt >>${REDIS}.crt; rm ca.key`;

/** The commands that fill `secrets`, and the file that is to blame, if any. */
const CASES: Record<string, [string, string?]> = {
  'a complete CA': [GOOD],
  'no key usage': [buildIssueCommand('ca', IS_CA), 'ca.crt'],
  'constraints that are not critical': [
    buildIssueCommand('ca', `-addext basicConstraints=CA:TRUE ${SIGNS}`),
    'ca.crt',
  ],
  'a weak key': [buildIssueCommand('ca', `${IS_CA} ${SIGNS}`, 'rsa:1024'), 'ca.crt'],
  'a root that signed itself with SHA-1': [buildIssueCommand('ca', `${IS_CA} ${SIGNS} -sha1`)],
  'an intermediate without its root': [
    buildIssueCommand('root', IS_CA) +
      buildIssueCommand('ca', `${IS_CA} ${SIGNS} ${buildSignerArgs('root')}`),
  ],
  'a supplied chain': [buildIntermediateChain(`${IS_CA} ${SIGNS}`)],
  'a supplied chain without key usage': [buildIntermediateChain(IS_CA), `${REDIS}.crt`],
  'a supplied certificate that does not identify its CA': [
    `${GOOD} ${buildIssueCommand(REDIS, `${SERVER} ${buildSignerArgs('ca').replace('=keyid', '=none')}`)} rm ca.key`,
    `${REDIS}.crt`,
  ],
};

const HANDSHAKE = `
import contextlib, ssl, sys
for folder in sys.argv[1:]:
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.set_ciphers("DEFAULT:@SECLEVEL=0")
    serving.load_cert_chain(f"{folder}/${REDIS}.crt", f"{folder}/${REDIS}.key")
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = ssl.create_default_context(cafile=f"{folder}/ca.crt").wrap_bio(down, up, server_hostname="${HOST}")
    server = serving.wrap_bio(up, down, server_side=True)
    try:
        for side in (client, server):
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
        client.do_handshake()
        print("accepted")
    except ssl.SSLCertVerificationError:
        print("rejected")`;

async function install(t: TestContext, commands: string) {
  const dir = await tempDir('strict-ca');
  t.after(() => dir[Symbol.asyncDispose]());
  const file = path.join(dir.path, 'colonnade.yaml');
  const cwd = path.join(dir.path, 'secrets');
  writeFileSync(file, `hosts: [${HOST}]`);
  mkdirSync(cwd);
  execFileSync('sh', ['-ec', commands], { cwd, stdio: 'pipe' });
  const messages: string[] = [];
  const print = (text: string) => messages.push(text);
  const site = openInstallation(file, { version: '1', signal: t.signal, print, createSecrets: true });
  const takeBlamedFiles = () =>
    messages.splice(0).flatMap((text) => /Salt 3008.*?: (\S+\.crt): /u.exec(text)?.[1] ?? []);
  return { site, cwd, takeBlamedFiles };
}

test('deploy warns about exactly the certificates that Python 3.14 rejects', { skip }, async (t) => {
  const folders: string[] = [];
  for (const [name, [commands, ...culprit]] of Object.entries(CASES)) {
    const { site, cwd, takeBlamedFiles } = await install(t, commands);
    warnIfSaltRejectsCa(site);
    assert.deepEqual(takeBlamedFiles(), culprit, name);
    buildRedisFiles(site, HOST);
    folders.push(cwd);
  }
  const python = await findPython('3.14').catch(() => undefined);
  if (!python || !/^3\.1[34]\./u.test(python.version)) return t.skip('install micromamba to get Python 3.14');
  assert.deepEqual(
    execFileSync(python.command, ['-c', HANDSHAKE, ...folders], { encoding: 'utf8' }).match(/\w+/gu),
    Object.values(CASES).map(([, culprit]) => (culprit === undefined ? 'accepted' : 'rejected')),
  );
});

test('deploy files warns until the CA is reissued with the same key', { skip }, async (t) => {
  const { site, cwd, takeBlamedFiles } = await install(t, buildIssueCommand('ca', IS_CA));
  site.secrets.get('root-key');
  writeDeploymentFiles(site, path.join(site.dir, 'out'), []);
  assert.deepEqual(takeBlamedFiles(), ['ca.crt']);
  const reissue = `openssl req -x509 -key ca.key -subj /CN=ca -out ca.crt ${IS_CA} ${SIGNS}`;
  execFileSync('sh', ['-c', reissue], { cwd, stdio: 'pipe' });
  writeDeploymentFiles(site, path.join(site.dir, 'out'), []);
  assert.deepEqual(takeBlamedFiles(), []);
});
