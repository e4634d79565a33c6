// A service cannot start if its settings refer to a missing file, so this is checked before anything changes.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { getOperatorFilePath, toFileSettingName } from './config/operator-files.ts';
import { isCredentialFile } from './credentials.ts';
import type { Installation } from './installation.ts';
import { getConfigDir, SERVICES, type Service } from './parts.ts';

/** The files that `deploy` writes into a service's folder, other than its credentials. */
const GENERATED_FILE_PATTERN = /^(?:nats-nkey-seed|(?:nats|store|redis|exchange)-ca|sign-in|start)$/u;

/** Lists the paths under `files` that colonnade.yaml refers to but that do not exist. */
export function listMissingReferencedFiles(site: Installation): string[] {
  return [
    ...SERVICES.flatMap((service) => listReferencedFiles(site, service)),
    ...listReferencedJobFiles(site),
  ].filter((name) => !existsSync(path.join(site.dir, name)));
}

/** @throws ColonnadeError `misconfigured`, ending with `advice`, if colonnade.yaml refers to a missing file */
export function requireReferencedFiles(site: Installation, advice: string): void {
  const missing = listMissingReferencedFiles(site);
  if (missing.length > 0)
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: colonnade.yaml names files that are missing: ${missing.join(', ')}. ${advice}`,
    );
}

/** A job's command runs in a folder that has these files under the same relative paths. */
function listReferencedJobFiles({ config }: Installation): string[] {
  const commands = [
    config.backup?.send,
    config.notify?.command,
    ...Object.values((config.notify && config.settings.notify) ?? {}),
  ].join('\n');
  return [
    ...new Set(
      commands.match(/(?<=(?:^|[\s"'=@<])(?:\.\/)?)files\/(?:backup|notify)\/[\w.-]+(?![\w.$*-])/gu),
    ),
  ];
}

function listReferencedFiles({ config }: Installation, service: Service): string[] {
  // Skip names that continue with a shell variable, which cannot be resolved here.
  const pattern = new RegExp(`(?<=${getConfigDir(service)}/)[\\w.-]+(?![\\w.$-])`, 'gu');
  const settings = { ...config.settings.all, ...config.settings[service] };
  const isGenerated = (file: string) =>
    (GENERATED_FILE_PATTERN.test(file) || isCredentialFile(service, file)) &&
    !(toFileSettingName(file) in settings);
  const referencedFiles = [...new Set(JSON.stringify(config).match(pattern))];
  return referencedFiles
    .filter((file) => !isGenerated(file))
    .map((file) => getOperatorFilePath(service, file));
}
