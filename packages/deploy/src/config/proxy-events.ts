import { getInstancePort, type Installation, listInstances } from '../installation.ts';

/** Lines for the proxy's two frontends, and the backends that they name. */
type EventRouting = { clients: string; peers: string; backends: string };

const ACLS = `  acl is_event path /events /events/next /events/ack /events/delay /events/reject
  acl is_probe path /healthz /readyz /metrics
`;

/**
 * Spreads publishes and polls over the processes for events on all hosts. If none is up, an ordinary pillar-api takes
 * them. A probe with `?events=N` reaches this host's Nth process.
 * @param renderPeerLine builds the `server` line for another host's proxy
 */
export function buildEventRouting(
  site: Installation,
  host: string,
  renderPeerLine: (other: string, options: string) => string,
): EventRouting {
  const eventInstances = listInstances(site, ['pillar-api']).filter(({ copy }) => copy !== undefined);
  if (eventInstances.length === 0) return { clients: '', peers: '', backends: '' };
  const localInstances = eventInstances.filter((instance) => instance.host === host);
  const localLines = localInstances.map(
    (instance) => `  server events_${instance.copy} 127.0.0.1:${getInstancePort(site, instance)}\n`,
  );
  const peerLines = [...Map.groupBy(eventInstances, (instance) => instance.host)].flatMap(
    ([other, { length }]) => (other === host ? [] : renderPeerLine(other, `weight ${length}`)),
  );
  const probes = localInstances.map(
    ({ copy }) => `  use_backend events_${copy} if is_probe { urlp(events) -m str ${copy} }\n`,
  );
  const renderRules = (
    backend: string,
  ) => `${ACLS}${probes.join('')}  use_backend local_events if is_probe { urlp(events) -m str any }
  use_backend ${backend} if METH_POST is_event { nbsrv(${backend}) gt 0 }
`;
  return {
    clients: renderRules('events'),
    peers: renderRules('local_events'),
    backends: [
      renderBackend('events', ['  option forwardfor\n', ...localLines, ...peerLines]),
      renderBackend('local_events', localLines),
      ...localInstances.map(
        ({ copy }, index) => `backend events_${copy}\n  option forwardfor\n  retries 0\n${localLines[index]}`,
      ),
    ].join(''),
  };
}

function renderBackend(name: string, lines: readonly string[]): string {
  return `backend ${name}
  balance roundrobin
  option httpchk GET /healthz?events=any
  http-check expect status 200-399
  http-check expect ! string unfit
  option redispatch 1
  default-server check inter 1s fall 2 rise 1 observe layer4 error-limit 1 on-error mark-down
${lines.join('')}`;
}
