// Prepares the files that a restore needs from the operator's folder, other than the secrets.
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { VETO_HOOK_FOLDERS } from '@colonnade/contracts';
import {
  DEPLOYED_HOOKS_FILE,
  HOOKS_DIR_NAME,
  type OperatorFile,
  readTextFiles,
} from '../config/operator-files.ts';
import { CLIENT_SECRET_FILE } from '../config/sign-in.ts';
import { getStateDir, type Installation } from '../installation.ts';
import { writeOperatorFiles } from '../lost-operator-files.ts';
import { readOutput, startTar } from '../program.ts';
import { createTempDir } from '../temp-dir.ts';
import { HOOKS_ARCHIVE } from './folders.ts';

/**
 * Fills in the operator's folder from a backup, and warns about files that backups never contain.
 * @throws ColonnadeError `misconfigured`; `unavailable` if tar fails
 */
export async function restoreOperatorFiles(site: Installation, dir: string): Promise<void> {
  // tar treats a relative path that contains a colon as a remote host.
  const archive = path.resolve(dir, HOOKS_ARCHIVE);
  if (existsSync(archive)) await restoreHooks(site, archive);
  if (site.config.sign_in?.people && !site.secrets.has(CLIENT_SECRET_FILE))
    site.print(
      `warning: ${site.secrets.path(CLIENT_SECRET_FILE)} is missing. Unless Colonnade is registered with the issuer as a public client, people cannot sign in until you add the file and apply`,
    );
}

/**
 * Restores `hooks.d` from a backup if the operator has no such folder. An existing folder gets only the hooks that can
 * veto, because the others may have been removed on purpose. An empty one asks for no hooks at all.
 * @param archive hook-runner's state folder
 * @throws ColonnadeError `misconfigured`; `unavailable` if tar fails
 */
async function restoreHooks(site: Installation, archive: string): Promise<void> {
  const dir = path.join(site.dir, HOOKS_DIR_NAME);
  const has = (name: string) => existsSync(path.join(dir, name));
  const hasFolder = existsSync(dir);
  const keepsVetoes = hasFolder && readdirSync(dir).length > 0;
  // Without its hook, the restored hook-runner would release every change that the hook had rejected.
  const isVeto = (name: string) =>
    VETO_HOOK_FOLDERS.some((folder) => name.startsWith(`${folder}/`)) && !has(`${name}.disabled`);
  const missingHooks = (await readDeployedHooks(site, archive)).filter(({ name }) => !has(name));
  const { taken, omitted } = Object.groupBy(missingHooks, ({ name }) =>
    !hasFolder || (keepsVetoes && isVeto(name)) ? 'taken' : 'omitted',
  );
  const formatNames = (hooks: OperatorFile[]) =>
    hooks.map(({ name }) => `${HOOKS_DIR_NAME}/${name}`).join(', ');
  if (taken) {
    writeOperatorFiles({ ...site, dir }, taken);
    site.print(`took from the backup: ${formatNames(taken)}`);
  }
  if (omitted)
    site.print(
      `warning: these hooks are in the backup but not in your folder, so the restore leaves them out: ${formatNames(omitted)}`,
    );
}

async function readDeployedHooks(site: Installation, archive: string): Promise<OperatorFile[]> {
  const requiredMembers = [`./${DEPLOYED_HOOKS_FILE}`, `./${HOOKS_DIR_NAME}/`];
  const members = (await readOutput(startTar(site, '-tzf', archive))).split('\n');
  if (!requiredMembers.every((member) => members.includes(member))) return [];
  await using copy = await createTempDir();
  await readOutput(startTar(site, '-xzf', archive, '--no-same-owner', '-C', copy.dir, ...requiredMembers));
  const root = realpathSync(copy.dir);
  const deployed = readFileSync(path.join(root, DEPLOYED_HOOKS_FILE), 'utf8').split('\n');
  // Hooks can write to that folder, so ignore symlinks, which could copy a file from this machine to a host.
  const isRealPath = (file: string) => existsSync(file) && realpathSync(file) === file;
  return readTextFiles(
    path.join(root, HOOKS_DIR_NAME),
    (name) =>
      deployed.includes(`${getStateDir(site, 'hook-runner')}/${HOOKS_DIR_NAME}/${name}`) &&
      isRealPath(path.join(root, HOOKS_DIR_NAME, name)),
  );
}
