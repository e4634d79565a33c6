// How to log in to a replica set that the operator runs, which `mongodb` in colonnade.yaml names.
import type { Installation } from '../installation.ts';
import { type MongoLocation, parseMongoUrl } from '../mongodb-url.ts';

/** `admin` is the user that backups and restores log in as. */
export const MONGODB_ACCOUNTS = ['pillar-api', 'pillar-merger', 'admin'] as const;
export type MongodbAccount = (typeof MONGODB_ACCOUNTS)[number];

/** The optional file in `secrets` with the CA of the replica set. */
export const EXTERNAL_MONGODB_CA_FILE = 'mongodb-ca.crt';

/** The names have a prefix because other applications may share the replica set. */
export const getExternalUsername = (account: string): string => `colonnade-${account}`;

/** Whether a file in `secrets` holds a password that only the operator can change. */
export const isExternalMongodbPasswordFile = ({ config }: Installation, name: string): boolean =>
  config.mongodb !== undefined && MONGODB_ACCOUNTS.some((account) => name === `mongodb-${account}`);

export function getExternalMongodbLocation(
  { config, secrets }: Installation,
  account: MongodbAccount,
): MongoLocation {
  return {
    ...parseMongoUrl(String(config.mongodb)),
    user: getExternalUsername(account),
    password: secrets.get(`mongodb-${account}`),
    ...(secrets.has(EXTERNAL_MONGODB_CA_FILE) && { tls: { caFile: secrets.path(EXTERNAL_MONGODB_CA_FILE) } }),
  };
}
