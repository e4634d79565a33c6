import { isIP } from 'node:net';
import { PROBLEM_MEDIA_TYPE } from '@colonnade/contracts';
import { ensureCertificate } from '../certificates.ts';
import { CONSOLE_CERTIFICATE_FILE, readConsoleCertificate } from '../console-certificate.ts';
import { getPublicHostname, type Installation, listHostsRunningPart } from '../installation.ts';
import { getConfigDir } from '../parts.ts';
import type { FileMap } from '../text.ts';
import { buildEventRouting } from './proxy-events.ts';

const DIR = getConfigDir('proxy');
/**
 * HAProxy verifies host names but not IP addresses, so all proxies share this name. It is also sent as SNI, because 3.3
 * and later would otherwise send the request's Host, and verify that instead.
 */
const PEER_NAME = 'colonnade-proxy';
/**
 * The proxy aborts requests to a peer that has acknowledged nothing for this long. Keepalives are not enough during an
 * upload, because TCP sends none while it retransmits. A shorter timeout would also cut off peers that are just slow to
 * read an upload.
 */
const PEER_TIMEOUT = '15s';

/** Replaces HAProxy's HTML page, so that clients get an error in the API's own format. */
const NO_API_ERROR_BODY = JSON.stringify({
  code: 'unavailable',
  detail: 'no pillar-api is ready: try again in a moment or run colonnade doctor to find the cause',
  instance: 'urn:uuid:%[uuid]',
  status: 503,
  title: 'Service Unavailable',
  type: 'urn:colonnade:error:unavailable',
});

/**
 * HAProxy terminates TLS for the local pillar-api, and falls back to the other hosts if that one is down or not
 * installed. It also avoids a pillar-api that calls itself unfit, unless all of them do.
 */
export function buildProxyFiles(site: Installation, host: string): FileMap {
  const { 'tls.key': key, ...certificates } = ensureCertificate(site, `proxy-${host}`, [
    host,
    getPublicHostname(site),
    PEER_NAME,
  ]);
  const tls = `ssl crt ${DIR}/tls.pem ssl-min-ver TLSv1.2`;
  const mutualTls = `${tls} verify required ca-file ${DIR}/ca.crt`;
  const consoleFiles = buildConsoleFiles(site);
  const clientTls = consoleFiles ? `ssl crt-list ${DIR}/crt-list ssl-min-ver TLSv1.2` : tls;
  const hasApi = listHostsRunningPart(site, 'pillar-api').includes(host);
  const local = hasApi ? `  server local 127.0.0.1:${site.ports['pillar-api']}\n` : '';
  const renderPeerLine = (other: string, options: string): string => {
    // Otherwise a name that does not resolve keeps the proxy from starting.
    const resolveOption = isIP(other) ? '' : ' init-addr libc,none';
    return `  server ${other} ${other}:${site.ports.proxyPeers} ${options} tcp-ut ${PEER_TIMEOUT} ${mutualTls} sni str(${PEER_NAME}) verifyhost ${PEER_NAME}${resolveOption}\n`;
  };
  // List all other hosts as peers, so that moving a pillar-api does not change the other proxies. A peer with no
  // pillar-api simply fails its health check.
  const peers = site.hosts.filter((other) => other !== host).map((other) => renderPeerLine(other, 'backup'));
  const eventRouting = buildEventRouting(site, host, renderPeerLine);
  const renderBackendBody = (checks: string) => `  option forwardfor
  option httpchk GET /healthz
  option redispatch 1
  retry-on conn-failure empty-response
  http-request disable-l7-retry unless METH_GET
  default-server check ${checks} rise 1 observe layer4 error-limit 1 on-error mark-down
${hasApi ? local : '  option allbackups\n'}${peers.join('')}`;
  return {
    ...certificates,
    ...consoleFiles,
    'tls.pem': certificates['tls.crt'] + key,
    'haproxy.cfg': `global
  maxconn 8192
defaults
  mode http
  # A pillar-api that stops closes idle connections, and a request on one of them would be lost.
  option http-server-close
  # Passes a hang-up on, so that an abandoned poll takes no event.
  option abortonclose
  timeout connect 2s
  timeout check 5s
  timeout http-request 30s
  timeout client 1h
  timeout server 1h
  # Ends the requests that are waiting for a host that has gone silent.
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 2s
  srvtcpka-cnt 3
frontend clients
  bind :${site.ports.proxy} ${clientTls}
  http-error status 503 content-type ${PROBLEM_MEDIA_TYPE} lf-string '${NO_API_ERROR_BODY}' hdr retry-after 5
  http-request set-header X-Forwarded-Proto https
${eventRouting.clients}  # An unfit pillar-api can still serve some requests, and names the cause for the rest.
  use_backend unfit if { nbsrv(api) eq 0 }
  default_backend api
backend api
  http-check expect status 200-399
  http-check expect ! string unfit
${renderBackendBody('inter 1s fall 2')}backend unfit
${renderBackendBody('inter 10s downinter 1s fall 1')}listen peers
  bind :${site.ports.proxyPeers} ${mutualTls}
  retries 0
${eventRouting.peers}${local}${eventRouting.backends}`,
    start: `exec haproxy -db -f ${DIR}/haproxy.cfg\n`,
  };
}

/**
 * The first certificate in the list is the default. A name after a file replaces the certificate's own names, so even a
 * wildcard is served only for the console's name.
 */
function buildConsoleFiles(site: Installation): FileMap | undefined {
  const certificate = readConsoleCertificate(site);
  if (certificate === undefined) return undefined;
  return {
    [CONSOLE_CERTIFICATE_FILE]: certificate.chainPem,
    'console.pem': certificate.chainPem + certificate.keyPem,
    'crt-list': `${DIR}/tls.pem ${PEER_NAME}\n${DIR}/console.pem ${certificate.hostname}\n`,
  };
}
