// A service does not start without a file that its settings name, so that is checked before anything changes.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { ownPathOf, settingOf } from './config/own-files.ts';
import { isCredentialOf } from './credentials.ts';
import type { Installation } from './installation.ts';
import { configDir, SERVICES, type Service } from './parts.ts';

/** What `deploy` writes into the folder of a service, beside its own credentials. */
const WRITTEN = /^(?:nats-nkey-seed|(?:nats|store|redis|exchange)-ca|sign-in|start)$/u;

/** The paths below `files` that the description names, and that are not there. */
export function missingNamedFiles(site: Installation): string[] {
  return SERVICES.flatMap((service) =>
    ownFilesNamed(site, service).filter((name) => !existsSync(path.join(site.dir, name))),
  );
}

/** @throws ColonnadeError `misconfigured` with the advice, if `files` lacks a file that the description names */
export function requireNamedFiles(site: Installation, advice: string): void {
  const missing = missingNamedFiles(site);
  if (missing.length > 0)
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: the description names files that are missing beside it: ${missing.join(', ')}. ${advice}`,
    );
}

function ownFilesNamed({ description }: Installation, service: Service): string[] {
  // A name that goes on with a variable of the shell is unknown here.
  const pattern = new RegExp(`(?<=${configDir(service)}/)[\\w.-]+(?![\\w.$-])`, 'gu');
  const given = { ...description.settings.all, ...description.settings[service] };
  const isOurs = (file: string) =>
    (WRITTEN.test(file) || isCredentialOf(service, file)) && !(settingOf(file) in given);
  const named = [...new Set(JSON.stringify(description).match(pattern))];
  return named.filter((file) => !isOurs(file)).map((file) => ownPathOf(service, file));
}
