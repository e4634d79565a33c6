import { findOnPath } from '@colonnade/embedded/servers';

/** Debian's packages for the programs whose own name is not enough. */
const PACKAGES: Readonly<Record<string, string>> = {
  swtpm: 'swtpm libtss2-dev',
  'systemd-creds': 'systemd',
  'softhsm2-util': 'softhsm2',
  'pkcs11-tool': 'opensc',
  'ssh-keygen': 'openssh-client',
};

/** Returns the reason to skip a test that runs these programs, or false if they are all on the PATH. */
export function skipWithoutPrograms(...names: readonly string[]): false | string {
  const missing = names.find((name) => findOnPath(name, process.env).length === 0);
  return missing !== undefined && `no ${missing}: apt-get install ${PACKAGES[missing] ?? missing}`;
}

/** Returns the reason the proxy cannot run here, or false if it can. */
export function skipWithoutProxy(): false | string {
  return findOnPath('haproxy', process.env).length === 0 && 'no haproxy: apt-get install haproxy';
}
