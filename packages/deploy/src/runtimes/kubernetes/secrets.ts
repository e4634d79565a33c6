import type { Installation } from '../../installation.ts';
import { type Files, toYaml } from '../../text.ts';
import { type Manifest, manifest } from './manifest.ts';
import { operatorSecrets } from './pods.ts';

/** `kubectl apply` removes a dropped key from `data`, but not from `stringData`. */
export function secret(name: string, files: Files): Manifest {
  const data = Object.entries(files).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
  return manifest('v1', 'Secret', name, { data: Object.fromEntries(data) });
}

export function operatorFiles(site: Installation): Files {
  return {
    ...Object.fromEntries(operatorSecrets(site).map((name) => [name, site.secrets.get(name)])),
    'colonnade.yaml': toYaml(site.description),
  };
}
