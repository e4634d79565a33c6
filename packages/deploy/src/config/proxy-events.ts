import { type Installation, instancesOf, portOf } from '../installation.ts';

/** Lines for the proxy's two frontends, and the backends that they name. */
type EventRouting = { clients: string; peers: string; backends: string };

const ACLS = `  acl is_event path /events /events/next /events/ack
  acl is_probe path /healthz /readyz /metrics
`;

/**
 * Spreads publishes and polls over the processes for events on all hosts. If none is up, an ordinary pillar-api takes
 * them. A probe with `?events=N` reaches this host's Nth process.
 * @param peerLine builds the `server` line for another host's proxy
 */
export function routeEvents(
  site: Installation,
  host: string,
  peerLine: (other: string, options: string) => string,
): EventRouting {
  const all = instancesOf(site, ['pillar-api']).filter(({ copy }) => copy !== undefined);
  if (all.length === 0) return { clients: '', peers: '', backends: '' };
  const own = all.filter((one) => one.host === host);
  const locals = own.map((one) => `  server events_${one.copy} 127.0.0.1:${portOf(site, one)}\n`);
  const others = [...Map.groupBy(all, (one) => one.host)].flatMap(([other, { length }]) =>
    other === host ? [] : peerLine(other, `weight ${length}`),
  );
  const probes = own.map(
    ({ copy }) => `  use_backend events_${copy} if is_probe { urlp(events) -m str ${copy} }\n`,
  );
  const rules = (
    backend: string,
  ) => `${ACLS}${probes.join('')}  use_backend local_events if is_probe { urlp(events) -m str any }
  use_backend ${backend} if METH_POST is_event { nbsrv(${backend}) gt 0 }
`;
  return {
    clients: rules('events'),
    peers: rules('local_events'),
    backends: [
      balance('events', ['  option forwardfor\n', ...locals, ...others]),
      balance('local_events', locals),
      ...own.map(
        ({ copy }, index) => `backend events_${copy}\n  option forwardfor\n  retries 0\n${locals[index]}`,
      ),
    ].join(''),
  };
}

function balance(name: string, lines: readonly string[]): string {
  return `backend ${name}
  balance roundrobin
  option httpchk GET /healthz?events=any
  http-check expect status 200-399
  http-check expect ! string unfit
  option redispatch 1
  default-server check inter 1s fall 2 rise 1 observe layer4 error-limit 1 on-error mark-down
${lines.join('')}`;
}
