import { getLogFileNames, readKeptIndex } from '@colonnade/audit-log';
import type { ServiceVitals } from '@colonnade/contracts';
import type { RecordKeeper } from './keeper.ts';
import { getShares } from './plan.ts';

const MIB = 1024 * 1024;

export async function readKeptVitals(
  logPath: string,
  keeper: Pick<RecordKeeper, 'options' | 'getFailure'>,
): Promise<Pick<ServiceVitals, 'audit_kept'>> {
  if (logPath === '-') return {};
  // `withMissingFiles` reports an index that can't be read, and the keeper's next round notices one that was edited.
  const index = (await readKeptIndex(getLogFileNames(logPath).keptIndex).catch(() => undefined))?.index;
  const { isEnabled, maxBytes } = keeper.options;
  const failure = keeper.getFailure();
  if (maxBytes === 0 || (!isEnabled && index === undefined)) return {};
  const sum = (field: 'bytes' | 'latest_bytes') =>
    index?.files.reduce((total, file) => total + file[field], 0) ?? 0;
  const shares = getShares(maxBytes);
  const toPercent = (bytes: number, share: number) => Math.floor((100 * bytes) / share);
  return {
    audit_kept: {
      is_enabled: isEnabled,
      max_mib: Math.ceil(maxBytes / MIB),
      changes_percent: toPercent(sum('bytes') - sum('latest_bytes'), shares.changeBytes),
      lookups_percent: toPercent(sum('latest_bytes'), shares.latestBytes),
      has_overflowed: index?.overflow?.max_bytes === maxBytes,
      ...(index?.tampered_ms !== undefined && { tampered_ms: index.tampered_ms }),
      ...(failure !== undefined && { failure }),
    },
  };
}
