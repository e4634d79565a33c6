// The URL under `mongodb` in colonnade.yaml.
import { assertValidMongoOptions, type EstateLocation, parseEstateLocation } from '@colonnade/estate-store';
import { getErrorMessage } from './text.ts';

export type MongoLocation = Extract<EstateLocation, { kind: 'mongodb' }>;

export const parseMongoUrl = (url: string): MongoLocation => parseEstateLocation(url) as MongoLocation;

/** Describes what is wrong with the URL without quoting it, since it may contain a password. */
export function findMongoUrlProblem(url: string): string | undefined {
  // An unescaped password can contain "/" and "?", so look for "@" everywhere.
  if (url.includes('@')) return 'must not contain a user or password: put the passwords in secrets/mongodb-*';
  if (!/^mongodb(?:\+srv)?:\/\/[^/?]+\/[^/?]+/u.test(url))
    return 'must name a database, as in mongodb://db-1.example,db-2.example/colonnade?replicaSet=rs0';
  try {
    assertValidMongoOptions(parseMongoUrl(url));
    return undefined;
  } catch (error) {
    return getErrorMessage(error);
  }
}
