import { getCACertificates } from 'node:tls';
import { createTypedApiClient } from '@colonnade/api-client';
import type { Installation } from '@colonnade/deploy';
import { readNetworkOptions } from '../host/network.ts';
import type { Session } from '../session.ts';
import { fetchInstallationId } from './installation-id.ts';
import { writeInstaller } from './installer-file.ts';
import { addTokens } from './tokens.ts';

/** A changed Secret takes about two minutes to reach Redis's pods. */
const KUBERNETES_WAIT_S = 180;

/** Writes the installer for a master that `deploy master` has registered, and keeps its tokens in `secrets`. */
export async function writeDeployedInstaller(
  session: Session,
  site: Installation,
  id: string,
  file: string,
): Promise<void> {
  const deploy = await import('@colonnade/deploy');
  const { secrets, config } = site;
  const api = createTypedApiClient(await deploy.findApiUrl(site), deploy.getApiToken(site) ?? '', {
    ...readNetworkOptions(session.env, secrets.path('ca.crt')),
    signal: session.signal,
  });
  const files = Object.fromEntries(
    ['ca.crt', 'redis-password', 'token', 'inventory-token']
      .filter((name) => secrets.has(`masters/${id}/${name}`))
      .map((name) => [name, secrets.get(`masters/${id}/${name}`)]),
  );
  // An ingress usually has a public certificate.
  if (config.kubernetes) files['api-ca.crt'] = [...getCACertificates(), secrets.get('ca.crt')].join('\n');
  const options = {
    ...deploy.buildModuleOptions(site, id, '.'),
    api_url: deploy.getClientUrl(site),
    api_ca: config.kubernetes ? './api-ca.crt' : './ca.crt',
  };
  const connection = await addTokens({ api, out: session.out }, id, { options, files });
  for (const name of ['token', 'inventory-token']) {
    const token = connection.files[name];
    if (token !== undefined) secrets.put(`masters/${id}/${name}`, token);
  }
  await writeInstaller(session, file, {
    ...connection,
    installation_id: await fetchInstallationId(api, session),
    redis_wait_s: config.kubernetes ? KUBERNETES_WAIT_S : 0,
  });
}
