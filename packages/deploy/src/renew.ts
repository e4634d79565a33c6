// The `--renew` option of `deploy apply` and `deploy files`.
import { ColonnadeError, createBridgeKey, SEALED_ONLY_FILE, SEALED_ONLY_TEXT } from '@colonnade/contracts';
import { BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { isCaCertificateFile, listPreviousCas, retirePreviousCas } from './ca-rotation.ts';
import { renewCa } from './certificates.ts';
import { isConsoleCertificateFile } from './console-certificate.ts';
import { isCaFile } from './credentials.ts';
import { HEALTH_TOKEN_FILE } from './first-install.ts';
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
    if (/^masters(?:\/|$)/u.test(name))
      throw createRefusal('"colonnade deploy master" writes the files of a master');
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
    if (isCaCertificateFile(name)) retirePreviousCas(secrets, name);
    else if (isCaFile(name)) renewCa(secrets, name.replace(/\.key$/u, ''));
    // The bridge key is optional, so nothing else would recreate it.
    else if (name === BRIDGE_KEY_FILE) secrets.put(name, createBridgeKey());
    else if (name === SEALED_ONLY_FILE) secrets.put(name, SEALED_ONLY_TEXT);
    else for (const file of [name, name.replace(/\.key$/u, '.crt')]) secrets.remove(file);
    // The same goes for this token.
    if (name === HEALTH_TOKEN_FILE) secrets.get(name);
  }
}
