// Works out what the operator's folders of earlier releases did not record.
import { existsSync, globSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import type { Installation } from './installation.ts';
import type { SecretsFolder } from './secrets.ts';

/** Up to 0.6.0, only the file that `apply` wrote last showed that the services had run. */
export const wasDeployedWithoutRecord = ({ dir }: Installation): boolean =>
  existsSync(path.join(dir, 'cli.env'));

/** Up to 0.5.0, Kubernetes had one size, which shows in the key of a second MongoDB member. */
export const findUnrecordedServerLayout = ({ secrets, config }: Installation): string | undefined =>
  secrets.has(`mongodb-mongodb-1.mongodb.${config.kubernetes}.svc.key`) ? 'standard' : undefined;

/** Up to 0.7.0, `deploy master` wrote a master's options as a whole Salt configuration. */
export const getFormerMasterOptionsFile = (id: string): string => `masters/${id}/colonnade.conf`;

/** Returns the name of the file with a master's options, which may not exist. */
export function findMasterOptionsFile(secrets: SecretsFolder, id: string): string {
  const current = `masters/${id}/options.yaml`;
  return [current, getFormerMasterOptionsFile(id)].find(secrets.has) ?? current;
}

/** Reads the Salt module's options from either file. @throws Error if there is none, or it is damaged */
export function readMasterOptions(secrets: SecretsFolder, id: string): unknown {
  const config = parse(secrets.find(findMasterOptionsFile(secrets, id)) ?? '');
  return config.colonnade ?? config.ext_pillar[0].colonnade;
}

/**
 * Up to 0.7.0, backups didn't record where production runs, nor did a folder without `backup` or `notify`. The names of
 * the servers' keys show every host or namespace that the folder has been used for.
 */
export function listUnrecordedPlaces({ secrets }: Installation): string[] {
  return globSync('nats-*.key', { cwd: secrets.path('') }).map((file) =>
    file.slice('nats-'.length, -'.key'.length).replace(/^nats-\d+\.nats\.([^.]+)\.svc$/u, 'the namespace $1'),
  );
}
