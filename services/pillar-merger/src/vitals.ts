import type { BridgeKeyUse, ServiceVitals, TimedBridgeKeyUse, Vitals } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { createVitalsReader, parseTlsServers, type TlsServer } from '@colonnade/service-kit/vitals';
import type { MergerConfig } from './config.ts';

type MasterToken = Vitals['master_tokens'][number];

/**
 * The merger's report for `colonnade health`: Redis's certificates, which bridge keys masters use, and when their
 * tokens expire.
 */
export type MergerVitalsTracker = {
  recordTokenUse(token: MasterToken): void;
  recordKeyUse(use: BridgeKeyUse): void;
  /** Forgets the master's unknown key, because it has stopped sealing its requests. */
  recordPlainRequest(master: string): void;
  read(): Promise<ServiceVitals>;
};

/** A token or key that no master has used for this long is assumed to have been replaced. */
const IN_USE_MS = DAY_MS;

/** @param readChannelVitals returns the state of the bridge, and of Salt.Box's channel if the merger answers on it */
export function createMergerVitalsTracker(
  config: MergerConfig,
  readChannelVitals: () => ServiceVitals,
): MergerVitalsTracker {
  const { saltBoxRedisUrl: saltBoxUrl = '' } = config;
  const saltBoxServers = saltBoxUrl.startsWith('rediss:')
    ? parseTlsServers("Salt.Box's Redis", saltBoxUrl, 6379)
    : [];
  const readCertificateVitals = createVitalsReader({
    certificateFiles: [config.redisCaFile, config.redisCertFile, config.saltBoxRedisCaFile],
    servers: [...listRedisServers(config), ...saltBoxServers],
  });
  const tokenUses = new Map<string, { token: MasterToken; atMs: number }>();
  const keyUses = new Map<string, TimedBridgeKeyUse>();
  return {
    recordTokenUse: (token) => void tokenUses.set(token.id, { token, atMs: Date.now() }),
    recordKeyUse(use) {
      // A sender can make up any number of key IDs, so keep only its latest unknown one.
      const name = use.state === 'unknown' ? use.master : `${use.master} ${use.key_id}`;
      keyUses.set(name, { ...use, at_ms: Date.now() });
    },
    recordPlainRequest: (master) => void keyUses.delete(master),
    async read() {
      for (const [name, { at_ms }] of keyUses)
        if (Math.abs(Date.now() - at_ms) > IN_USE_MS) keyUses.delete(name);
      for (const [id, { atMs }] of tokenUses)
        if (Math.abs(Date.now() - atMs) > IN_USE_MS) tokenUses.delete(id);
      return {
        ...(await readCertificateVitals()),
        pillarenv_policy: config.pillarenvPolicy,
        uses_salt_box: saltBoxUrl !== '',
        bridge_keys: [...keyUses.values()],
        master_tokens: Array.from(tokenUses.values(), ({ token, atMs }) => ({ ...token, used_at_ms: atMs })),
        ...readChannelVitals(),
      };
    },
  };
}

/** With Sentinels, the host in the URL is ignored. */
function listRedisServers({ redisUrl, redisSentinels }: MergerConfig): TlsServer[] {
  if (!redisUrl.startsWith('rediss:')) return [];
  return (
    redisSentinels?.map((sentinel) => ({ name: 'Sentinel', ...sentinel })) ??
    parseTlsServers('Redis', redisUrl, 6379)
  );
}
