// Software stand-ins for the devices and tools that protect a root key. Each keeps its state in a test folder.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { startChild } from '@colonnade/embedded/servers';
import { waitFor } from './wait-for.ts';

export const ROOT_KEY_RECIPES_DIR = path.join(import.meta.dirname, '..', '..', 'infra', 'root-key');

/** Runs a shell script in a folder, and returns its output. */
export async function runShellIn(dir: string, script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script], { cwd: dir })).stdout.trim();
}

/** Writes a recovery key. @returns its public key */
export const createRecoveryKey = (file: string): Promise<string> =>
  runShellIn(path.dirname(file), `age-keygen -o '${file}'; age-keygen -y '${file}'`);

/** Returns the arguments for a swtpm that listens on `DIR/socket`. */
export const buildSwtpmArgs = (dir: string): string[] => [
  'socket',
  '--tpm2',
  `--tpmstate=dir=${dir}`,
  `--server=type=unixio,path=${dir}/socket`,
  `--ctrl=type=unixio,path=${dir}/socket.ctrl`,
  '--flags=not-need-init,startup-clear',
];

/** Makes systemd use the swtpm in `dir` instead of the machine's TPM. */
export const formatTpmVariable = (dir: string): string => `SYSTEMD_TPM2_DEVICE=swtpm:path=${dir}/socket`;

/** Starts a software TPM in a new folder. */
export async function startSwtpm(dir: string): Promise<AsyncDisposable> {
  await mkdir(dir);
  const tpm = await startChild({ command: 'swtpm', args: buildSwtpmArgs(dir), logFile: `${dir}.log` });
  await waitFor('swtpm', async () => existsSync(`${dir}/socket.ctrl`) && existsSync(`${dir}/socket`));
  return tpm;
}

/** Sends one command, given in hexadecimal, to the swtpm in `dir`. @returns the TPM's response code */
async function sendToTpm(dir: string, command: string): Promise<number> {
  const socket = connect(`${dir}/socket`);
  socket.write(Buffer.from(command, 'hex'));
  const [response] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return response.readUInt32BE(6);
}

/** Closes the sessions that systemd leaves open, as the kernel would. A TPM has room for only three. */
export async function flushTpm(dir: string): Promise<void> {
  for (const kind of ['02', '03', '80'])
    for (const slot of [0, 1, 2]) await sendToTpm(dir, `80010000000e00000165${kind}00000${slot}`);
}

/** Changes PCR 7 with TPM2_PCR_Extend, as an update of shim or of the Secure Boot lists does. */
export async function changeSecureBootState(dir: string): Promise<void> {
  const header = '80020000004100000182';
  const pcr = '00000007';
  const emptyPassword = '00000009400000090000000000';
  const code = await sendToTpm(dir, `${header}${pcr}${emptyPassword}00000001000b${'ab'.repeat(32)}`);
  if (code !== 0) throw new Error(`the TPM refused to extend PCR 7, with code ${code}`);
}

/**
 * Creates a SoftHSM in `DIR/tokens` with the token `colonnade` and the RSA key 01. The public key is in
 * `DIR/public.pem`.
 * @returns the variables for `pkcs11.sh`
 */
export async function createSoftHsm(dir: string): Promise<Record<string, string>> {
  const env = {
    SOFTHSM2_CONF: path.join(dir, 'softhsm.conf'),
    PKCS11_MODULE: '/usr/lib/softhsm/libsofthsm2.so',
    PKCS11_PIN_FILE: path.join(dir, 'pin'),
    PKCS11_OAEP_HASH: 'sha1',
  };
  await writeFile(env.SOFTHSM2_CONF, `directories.tokendir = ${dir}/tokens\n`);
  const tool = `pkcs11-tool --module ${env.PKCS11_MODULE} --token-label colonnade --id 01`;
  await runShellIn(
    dir,
    `${formatShellExports(env)} mkdir tokens; echo 123456 >pin
softhsm2-util --init-token --free --label colonnade --pin 123456 --so-pin 654321
${tool} --login --pin 123456 --keypairgen --key-type rsa:2048 --usage-decrypt
${tool} --read-object --type pubkey | openssl pkey -pubin -inform DER -out public.pem`,
  );
  return env;
}

export const formatShellExports = (env: Record<string, string>): string =>
  Object.entries(env)
    .map(([name, value]) => `export ${name}='${value}';`)
    .join(' ');
