import { type Finding, unanswering, type Vitals } from '@colonnade/contracts';

/** Returns a single finding for all the mergers that should answer on Salt.Box's channel but cannot. */
export function judgeSaltBox(vitals: readonly Pick<Vitals, 'host' | 'salt_box_fault'>[]): Finding[] {
  const failing = vitals.filter((one) => one.salt_box_fault !== undefined);
  if (failing[0] === undefined) return [];
  const hosts = [...new Set(failing.map(({ host }) => host))].sort().join(', ');
  const title = `pillar-merger on ${hosts} cannot answer Salt.Box's masters`;
  const advice = "Check Salt.Box's Redis, and the SALT_BOX_REDIS settings of pillar-merger.";
  return [unanswering("Salt.Box's Redis", title, `${advice} ${failing[0].salt_box_fault}`)];
}
