import { DEFAULT_PORTS, isNats, isService, type Part } from '../../parts.ts';

export function probesOf(part: Part) {
  const port = DEFAULT_PORTS[part];
  const get = (path: string, at: number = port) => ({ httpGet: { path, port: at }, timeoutSeconds: 5 });
  const alive = isService(part) ? get('/healthz') : { tcpSocket: { port } };
  const serverReady = isNats(part) ? get('/healthz', DEFAULT_PORTS[`${part}Monitor`]) : alive;
  return {
    startupProbe: { ...alive, periodSeconds: 5, failureThreshold: 120 },
    livenessProbe: { ...alive, failureThreshold: 6 },
    readinessProbe: isService(part) ? get('/readyz') : serverReady,
  };
}
