import { findOnPath } from '@colonnade/embedded/servers';

/** Returns the reason to skip a test that runs these programs, or false if they are all on the PATH. */
export function skipWithoutPrograms(...names: readonly string[]): false | string {
  const missing = names.filter((name) => findOnPath(name, process.env).length === 0);
  return missing.length > 0 && `install ${missing.join(' and ')}`;
}
