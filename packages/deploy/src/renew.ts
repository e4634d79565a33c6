// The `--renew` option of `deploy apply` and `deploy files`.
import { ColonnadeError, createBridgeKey, SEALED_ONLY_FILE, SEALED_ONLY_TEXT } from '@colonnade/contracts';
import { BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { isCaCertificateFile, listPreviousCas, retirePreviousCas } from './ca-rotation.ts';
import { renewCa } from './certificates.ts';
import { isConsoleCertificateFile } from './console-certificate.ts';
import { isCaFile } from './credentials.ts';
import { HEALTH_TOKEN_FILE } from './first-install.ts';
import { findMasterOfPasswordFile, writeMasterUser } from './master-password.ts';
import { isRootKeyFile } from './root-key/keys.ts';
import type { SecretsFolder } from './secrets.ts';

/**
 * @param used the files in `secrets` that the installation uses
 * @throws ColonnadeError `misconfigured` if one of `renewed` cannot be regenerated
 */
export function requireRenewableSecrets(
  secrets: SecretsFolder,
  renewed: readonly string[],
  used: readonly string[],
): void {
  for (const name of renewed) {
    const createRefusal = (reason: string) =>
      new ColonnadeError('misconfigured', `--renew ${name}: ${reason}`);
    if (isRootKeyFile(name))
      throw createRefusal(
        'a new root key could not decrypt any secret. See docs/security/keys.md for how to change it',
      );
    if (isConsoleCertificateFile(name))
      throw createRefusal('that file is your own. Replace it, and apply without --renew');
    const master = findMasterOfPasswordFile(name);
    if (master !== undefined) {
      const passwordFile = `masters/${master}/redis-password`;
      if (!secrets.has(`masters/${master}/users.acl`)) throw createRefusal('"secrets" has no such master');
      if (!secrets.has(passwordFile) && !renewed.includes(passwordFile))
        throw createRefusal(`${passwordFile} is not there, so the master would be locked out`);
      continue;
    }
    if (/^masters(?:\/|$)/u.test(name))
      throw createRefusal(
        'only redis-password and users.acl can be renewed. "colonnade deploy master" writes the other files of a master',
      );
    if (isCaCertificateFile(name)) {
      const key = name.replace(/crt$/u, 'key');
      if (listPreviousCas(secrets, name).length === 0)
        throw createRefusal(`it holds no replaced CA. To create a new CA, renew ${key} instead`);
      if (renewed.includes(key)) throw createRefusal(`renew ${key} first, in a run of its own`);
      if (!secrets.has(key)) throw createRefusal(`${key} is not there, so no certificate can be issued`);
    }
    // Allowed even if unused, because an installation has no admin token once it is retired, and may lack the other.
    if (name === 'admin-token' || name === HEALTH_TOKEN_FILE) continue;
    const routePrefix = /^(?:exchange-)?route(?=-)/u.exec(name)?.[0];
    const signer = routePrefix === undefined ? 'ca.key' : `${routePrefix}s-ca.key`;
    if (/\.(?:key|crt)$/u.test(name) && !isCaFile(name) && !secrets.has(signer) && !renewed.includes(signer))
      throw createRefusal(`${signer} is not there, so no certificate can be issued`);
    if (!used.includes(isCaFile(name) ? name.replace(/key$/u, 'crt') : name))
      throw createRefusal(
        'the installation uses no such file. Give the name of a file in "secrets", such as redis-merger',
      );
  }
}

/** Removes the files to renew, so that they are recreated when next needed. */
export function renewSecrets(secrets: SecretsFolder, names: readonly string[]): void {
  for (const name of new Set(names)) {
    const master = findMasterOfPasswordFile(name);
    if (master !== undefined) {
      // users.acl stays, because it is what makes the folder a master.
      if (name.endsWith('/redis-password')) secrets.remove(name);
      writeMasterUser(secrets, master);
    } else if (isCaCertificateFile(name)) retirePreviousCas(secrets, name);
    else if (isCaFile(name)) renewCa(secrets, name.replace(/\.key$/u, ''));
    // The bridge key is optional, so nothing else would recreate it.
    else if (name === BRIDGE_KEY_FILE) secrets.put(name, createBridgeKey());
    else if (name === SEALED_ONLY_FILE) secrets.put(name, SEALED_ONLY_TEXT);
    else for (const file of [name, name.replace(/\.key$/u, '.crt')]) secrets.remove(file);
    // The same goes for this token.
    if (name === HEALTH_TOKEN_FILE) secrets.get(name);
  }
}
